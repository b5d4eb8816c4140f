// Command-line wrapper for kafka-go, with the same two commands as the other test clients: see
// tests/programs/clients/README.md. All settings except the codec are kafka-go's defaults.
package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"time"

	"github.com/segmentio/kafka-go"
)

type options struct {
	Bootstrap, Topic, Group, Codec string
	Count                          int
}

type record struct {
	Partition int         `json:"p"`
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
	ctx, cancel := context.WithTimeout(context.Background(), 120*time.Second)
	defer cancel()
	if os.Args[1] == "produce" {
		produce(ctx, o)
	} else {
		consume(ctx, o)
	}
}

func produce(ctx context.Context, o options) {
	var messages []kafka.Message
	for records := json.NewDecoder(os.Stdin); ; {
		var r struct{ K, V []byte }
		if err := records.Decode(&r); err == io.EOF {
			break
		} else {
			must(err)
		}
		messages = append(messages, kafka.Message{Key: r.K, Value: r.V})
	}
	writer := &kafka.Writer{Addr: kafka.TCP(o.Bootstrap), Topic: o.Topic}
	if o.Codec != "" {
		must(writer.Compression.UnmarshalText([]byte(o.Codec)))
	}
	must(writer.WriteMessages(ctx, messages...))
	must(writer.Close())
}

func consume(ctx context.Context, o options) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{o.Bootstrap}, GroupID: o.Group, Topic: o.Topic})
	for lines := json.NewEncoder(os.Stdout); o.Count > 0; o.Count-- {
		message, err := reader.ReadMessage(ctx) // also commits the offset
		must(err)
		key := append([]byte{}, message.Key...) // kafka-go returns nil for an empty key
		must(lines.Encode(record{message.Partition, message.Offset, message.Time.UnixMilli(), key, message.Value, [][2]string{}}))
	}
	must(reader.Close())
}
