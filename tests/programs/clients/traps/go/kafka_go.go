package main

import (
	"context"
	"log"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/scram"
)

func kafkaGoSender(s settings) (sender, error) {
	isTransactional := func(field reflect.StructField) bool { return strings.Contains(field.Name, "Transaction") }
	if s.TransactionalID != "" && !slices.ContainsFunc(reflect.VisibleFields(reflect.TypeFor[kafka.Writer]()), isTransactional) {
		return nil, errUnsupported
	}
	transport := &kafka.Transport{ClientID: s.ClientID}
	if s.User != "" {
		var err error
		if transport.SASL, err = scram.Mechanism(scram.SHA256, s.User, s.Password); err != nil {
			return nil, err
		}
	}
	writer := &kafka.Writer{Addr: kafka.TCP(s.Bootstrap), Topic: s.Topic, Transport: transport, WriteTimeout: s.timeout(),
		BatchTimeout: time.Millisecond}
	if s.Acks != "default" {
		writer.RequiredAcks = kafka.RequireAll
	}
	if s.Codec == "lz4" {
		writer.Compression = kafka.Lz4
	}
	return func(value string) error {
		return writer.WriteMessages(context.Background(), kafka.Message{Value: []byte(value)})
	}, nil
}

func kafkaGoRead(s settings, deliver func([]byte) bool) error {
	return kafkaGoConsume(s, deliver, kafka.ReaderConfig{IsolationLevel: kafka.ReadCommitted})
}

func kafkaGoFollow(s settings, deliver func([]byte) bool) error {
	return kafkaGoConsume(s, deliver, kafka.ReaderConfig{GroupID: s.Topic, StartOffset: kafka.LastOffset})
}

func kafkaGoConsume(s settings, deliver func([]byte) bool, config kafka.ReaderConfig) error {
	config.Brokers, config.Topic, config.MaxWait = []string{s.Bootstrap}, s.Topic, time.Second
	reader := kafka.NewReader(config)
	defer reader.Close()
	for {
		// Not ReadMessage, which drops the record if its commit fails.
		message, err := reader.FetchMessage(context.Background())
		if err == nil && config.GroupID != "" {
			if err := reader.CommitMessages(context.Background(), message); err != nil {
				log.Print(err)
			}
		}
		if err != nil || !deliver(message.Value) {
			return err
		}
	}
}
