package main

import (
	"log"
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
)

// The Go module bundles its own build of the C library.
type librdkafka struct{}

func (librdkafka) produce(o options, acknowledged func([]byte)) sender {
	config := kafka.ConfigMap{"bootstrap.servers": strings.Join(o.Servers, ","), "enable.idempotence": true}
	if o.Compression != nil {
		config["compression.type"] = *o.Compression
	}
	if o.LingerMs != nil {
		config["linger.ms"] = *o.LingerMs
	}
	producer, err := kafka.NewProducer(&config)
	check(err)
	go func() {
		for event := range producer.Events() {
			handleEvent(event, acknowledged)
		}
	}()
	return func(topic string, key, value []byte) {
		to := kafka.TopicPartition{Topic: &topic, Partition: kafka.PartitionAny}
		check(producer.Produce(&kafka.Message{TopicPartition: to, Key: key, Value: value}, nil))
	}
}

// librdkafka requires a group.id, but the consumer neither joins the group nor commits offsets.
func (librdkafka) consume(o options, from offsets, received func([]byte)) {
	consumer, err := kafka.NewConsumer(&kafka.ConfigMap{
		"bootstrap.servers": strings.Join(o.Servers, ","), "group.id": "unused", "enable.auto.commit": false,
	})
	check(err)
	var assigned []kafka.TopicPartition
	for topic, partitions := range from {
		for partition, offset := range partitions {
			assigned = append(assigned, kafka.TopicPartition{Topic: &topic, Partition: partition, Offset: kafka.Offset(offset)})
		}
	}
	check(consumer.Assign(assigned))
	go func() {
		for {
			handleEvent(consumer.Poll(1000), received)
		}
	}()
}

func handleEvent(event kafka.Event, arrived func([]byte)) {
	switch event := event.(type) {
	case *kafka.Message:
		check(event.TopicPartition.Error)
		arrived(event.Value)
	case kafka.Error:
		log.Print(event) // librdkafka retries
	}
}
