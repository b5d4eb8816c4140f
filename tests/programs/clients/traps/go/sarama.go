package main

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// saramaScram adapts xdg-go/scram, because sarama leaves SCRAM to the application.
type saramaScram struct {
	*scram.ClientConversation
	skipsSaslPrep bool
}

func (c *saramaScram) Begin(user, password, authzID string) error {
	newClient := scram.SHA256.NewClient
	if c.skipsSaslPrep {
		newClient = scram.SHA256.NewClientUnprepped
	}
	client, err := newClient(user, password, authzID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

func saramaConfig(s settings) *sarama.Config {
	config := sarama.NewConfig()
	if s.ClientID != "" {
		config.ClientID = s.ClientID
	}
	if s.User != "" {
		sasl := &config.Net.SASL
		sasl.Enable, sasl.Mechanism, sasl.User, sasl.Password = true, sarama.SASLTypeSCRAMSHA256, s.User, s.Password
		sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaScram{skipsSaslPrep: s.Workaround} }
	}
	return config
}

func saramaSender(s settings) (sender, error) {
	config := saramaConfig(s)
	config.Producer.Return.Successes = true // required by SyncProducer
	if s.TimeoutMs > 0 {
		config.Net.ReadTimeout, config.Producer.Timeout = s.timeout(), s.timeout()/2
	}
	if s.Codec == "lz4" {
		config.Producer.Compression = sarama.CompressionLZ4
	}
	if s.TransactionalID != "" {
		config.Version = sarama.MaxVersion // the default would rule out transaction version 2
		config.Producer.Transaction.ID = s.TransactionalID
	}
	if s.Idempotent || s.TransactionalID != "" {
		config.Producer.Idempotent = true
		config.Producer.RequiredAcks, config.Net.MaxOpenRequests = sarama.WaitForAll, 1
	}
	producer, err := sarama.NewSyncProducer([]string{s.Bootstrap}, config)
	if err != nil {
		return nil, err
	}
	send := func(value string) error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: s.Topic, Value: sarama.StringEncoder(value)})
		return err
	}
	if s.TransactionalID == "" {
		return send, nil
	}
	return func(value string) error { return errors.Join(producer.BeginTxn(), send(value), producer.CommitTxn()) }, nil
}

func saramaRead(s settings, deliver func([]byte) bool) error {
	config := saramaConfig(s)
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	consumer, err := sarama.NewConsumer([]string{s.Bootstrap}, config)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(s.Topic, 0, sarama.OffsetOldest)
	if err != nil {
		return err
	}
	for deliver((<-partition.Messages()).Value) {
	}
	return errors.Join(partition.Close(), consumer.Close())
}

// saramaHandler passes the records of all claims to one channel.
type saramaHandler chan []byte

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (values saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		values <- message.Value
	}
	return nil
}

func saramaFollow(s settings, deliver func([]byte) bool) error {
	group, err := sarama.NewConsumerGroup([]string{s.Bootstrap}, s.Topic, saramaConfig(s))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	values := make(saramaHandler, 100000)
	go func() {
		for ctx.Err() == nil {
			group.Consume(ctx, []string{s.Topic}, values)
		}
	}()
	for deliver(<-values) {
	}
	cancel()
	return group.Close()
}
