// Command-line wrapper for sarama, with the same two commands as the other test clients: see
// tests/programs/clients/README.md. All settings except the codec are sarama's defaults.
package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

var outputMu sync.Mutex // each partition is consumed by its own goroutine

type options struct {
	Bootstrap, Topic, Group, Codec string
	Count                          int
}

type record struct {
	Partition int32       `json:"p"`
	Offset    int64       `json:"o"`
	Timestamp int64       `json:"t"`
	Key       []byte      `json:"k"`
	Value     []byte      `json:"v"`
	Headers   [][2]string `json:"h"`
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var o options
	must(json.Unmarshal([]byte(os.Args[2]), &o))
	if os.Args[1] == "produce" {
		produce(o)
	} else {
		consume(o)
	}
}

func produce(o options) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // required by SyncProducer
	if o.Codec != "" {
		must(config.Producer.Compression.UnmarshalText([]byte(o.Codec)))
	}
	producer, err := sarama.NewSyncProducer([]string{o.Bootstrap}, config)
	must(err)
	output := json.NewEncoder(os.Stdout)
	for records := json.NewDecoder(os.Stdin); ; {
		var r struct{ K, V []byte }
		if err := records.Decode(&r); err == io.EOF {
			break
		} else {
			must(err)
		}
		message := &sarama.ProducerMessage{Topic: o.Topic, Key: sarama.ByteEncoder(r.K), Value: sarama.ByteEncoder(r.V)}
		partition, offset, err := producer.SendMessage(message)
		must(err)
		must(output.Encode(record{Partition: partition, Offset: offset}))
	}
	must(producer.Close())
}

// member prints the records it consumes and marks them as processed.
type member struct {
	left   int
	cancel context.CancelFunc
}

func (*member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		outputMu.Lock()
		must(json.NewEncoder(os.Stdout).Encode(record{message.Partition, message.Offset, message.Timestamp.UnixMilli(), message.Key,
			message.Value, [][2]string{}}))
		session.MarkMessage(message, "")
		if m.left--; m.left == 0 {
			m.cancel()
		}
		outputMu.Unlock()
	}
	return nil
}

func consume(o options) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup([]string{o.Bootstrap}, o.Group, config)
	must(err)
	ctx, cancel := context.WithTimeout(context.Background(), 120*time.Second)
	defer cancel()
	must(group.Consume(ctx, []string{o.Topic}, &member{o.Count, cancel}))
	must(group.Close()) // commits the marked offsets
}
