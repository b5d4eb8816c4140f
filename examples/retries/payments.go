// Processes the payments in a topic. A failed payment goes to TOPIC.retry or TOPIC.dead without blocking later ones.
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

const maxAttempts = 3

var errPermanent = errors.New("not a payment") // not retriable

// pay is a placeholder for your business logic.
func pay(customer, value []byte, attempt int) error {
	var payment struct{ ID, Fails int }
	if err := json.Unmarshal(value, &payment); err != nil {
		return fmt.Errorf("%w: %w", errPermanent, err)
	}
	if attempt <= payment.Fails {
		return errors.New("the bank is not responding")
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
		kgo.DisableAutoCommit(),    // commit only once a payment is processed or forwarded
		kgo.BlockRebalanceOnPoll(), // no rebalance while a payment is being processed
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

// handle processes the payment or forwards it to the retry or dead-letter topic, and then commits its offset.
func handle(client *kgo.Client, record *kgo.Record, topic string) error {
	failed := map[string]string{
		"failed-topic":     topic,
		"failed-partition": fmt.Sprint(record.Partition),
		"failed-offset":    fmt.Sprint(record.Offset),
	}
	var headers []kgo.RecordHeader
	for _, header := range record.Headers {
		if strings.HasPrefix(header.Key, "failed-") { // a retry already carries its origin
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
		if errors.Is(err, errPermanent) || attempt == maxAttempts {
			to = topic + ".dead"
		}
		moved := &kgo.Record{Topic: to, Key: record.Key, Value: record.Value, Headers: headers}
		if err := client.ProduceSync(context.Background(), moved).FirstErr(); err != nil {
			return err
		}
	}
	return client.CommitRecords(context.Background(), record)
}
