// Makes the payments of a topic. One that fails goes to TOPIC.retry or TOPIC.dead, and those behind it do not wait.
//
// usage: payments KAFKA TOPIC
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

const attempts = 3

var errHopeless = errors.New("not a payment") // no other attempt can succeed

// pay stands for your work.
func pay(customer, value []byte, attempt int) error {
	var payment struct{ ID, Fails int }
	if err := json.Unmarshal(value, &payment); err != nil {
		return fmt.Errorf("%w: %w", errHopeless, err)
	}
	if attempt <= payment.Fails {
		return errors.New("the bank does not answer")
	}
	fmt.Println(string(customer), payment.ID)
	return nil
}

func main() {
	kafka, topic := os.Args[1], os.Args[2]
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(kafka, ",")...),
		kgo.ConsumerGroup(topic),
		kgo.ConsumeTopics(topic),
		kgo.DisableAutoCommit(),    // a record is done when it is paid or moved
		kgo.BlockRebalanceOnPoll(), // no partition moves to another process while one of its payments is made
	)
	if err != nil {
		log.Fatal(err)
	}
	for {
		fetches := client.PollRecords(ctx, 1)
		if ctx.Err() != nil {
			break
		}
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		for _, record := range fetches.Records() {
			if err := handle(client, record, topic); err != nil {
				log.Fatal(err)
			}
		}
		client.AllowRebalance()
	}
	client.CloseAllowingRebalance()
}

// handle returns when the payment is made, or the record is safe in another topic, and this is committed.
func handle(client *kgo.Client, record *kgo.Record, topic string) error {
	failed := map[string]string{
		"failed-topic":     topic,
		"failed-partition": fmt.Sprint(record.Partition),
		"failed-offset":    fmt.Sprint(record.Offset),
	}
	var headers []kgo.RecordHeader
	for _, header := range record.Headers {
		if strings.HasPrefix(header.Key, "failed-") { // a retry has the origin among its headers
			failed[header.Key] = string(header.Value)
		} else {
			headers = append(headers, header)
		}
	}
	attempt, _ := strconv.Atoi(failed["failed-attempts"])
	attempt++
	if err := pay(record.Key, record.Value, attempt); err != nil {
		failed["failed-attempts"], failed["failed-error"] = fmt.Sprint(attempt), err.Error()
		for name, value := range failed {
			headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		to := topic + ".retry"
		if errors.Is(err, errHopeless) || attempt == attempts {
			to = topic + ".dead"
		}
		moved := &kgo.Record{Topic: to, Key: record.Key, Value: record.Value, Headers: headers}
		if err := client.ProduceSync(context.Background(), moved).FirstErr(); err != nil {
			return err
		}
	}
	return client.CommitRecords(context.Background(), record)
}
