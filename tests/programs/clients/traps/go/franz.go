package main

import (
	"context"
	"errors"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func franzClient(s settings, opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(opts, kgo.SeedBrokers(s.Bootstrap))
	if s.ClientID != "" {
		opts = append(opts, kgo.ClientID(s.ClientID))
	}
	if s.User != "" {
		opts = append(opts, kgo.SASL(scram.Auth{User: s.User, Pass: s.Password}.AsSha256Mechanism()))
	}
	return kgo.NewClient(opts...)
}

func franzSender(s settings) (sender, error) {
	var opts []kgo.Opt
	if s.TimeoutMs > 0 {
		opts = append(opts, kgo.ProduceRequestTimeout(s.timeout()/2), kgo.RequestTimeoutOverhead(s.timeout()/2))
	}
	if s.Codec == "lz4" {
		opts = append(opts, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	} else {
		opts = append(opts, kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	if s.TransactionalID != "" {
		opts = append(opts, kgo.TransactionalID(s.TransactionalID))
	}
	client, err := franzClient(s, opts...)
	if err != nil {
		return nil, err
	}
	return func(value string) error {
		ctx, record := context.Background(), &kgo.Record{Topic: s.Topic, Value: []byte(value)}
		if s.TransactionalID == "" {
			return client.ProduceSync(ctx, record).FirstErr()
		}
		return errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, record).FirstErr(), client.EndTransaction(ctx, kgo.TryCommit))
	}, nil
}

func franzRead(s settings, deliver func([]byte) bool) error {
	return franzConsume(s, deliver, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func franzFollow(s settings, deliver func([]byte) bool) error {
	return franzConsume(s, deliver, kgo.ConsumerGroup(s.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
}

func franzConsume(s settings, deliver func([]byte) bool, opts ...kgo.Opt) error {
	client, err := franzClient(s, append(opts, kgo.ConsumeTopics(s.Topic))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollRecords(context.Background(), 1)
		var lostSession *kgo.ErrGroupSession
		if err := fetches.Err(); errors.As(err, &lostSession) {
			log.Print(err) // the client joins again by itself
		} else if err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if !deliver(record.Value) {
				return nil
			}
		}
	}
}

// franzShare acquires a record, renews its lock, and accepts it.
func franzShare(s settings) ([]string, error) {
	results := make(chan error, 10)
	client, err := franzClient(s, kgo.ConsumeTopics(s.Topic), kgo.ShareGroup("franz-go"),
		kgo.ShareAckCallback(func(_ *kgo.Client, r kgo.ShareAckResults) { results <- r.Error() }))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx := context.Background()
	var records []*kgo.Record
	for len(records) == 0 {
		records = client.PollRecords(ctx, 1).Records()
	}
	for _, status := range []kgo.AckStatus{kgo.AckRenew, kgo.AckAccept} {
		records[0].Ack(status)
		if err := errors.Join(client.FlushAcks(ctx), <-results); err != nil {
			return nil, err
		}
	}
	return []string{string(records[0].Value), "RENEW"}, nil
}
