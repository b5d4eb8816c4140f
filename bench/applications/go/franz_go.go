package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type franzGo struct{}

func newFranzGo(o options, opts ...kgo.Opt) *kgo.Client {
	if o.Certificate != "" {
		pem, err := os.ReadFile(o.Certificate)
		check(err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(pem)
		opts = append(opts, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(o.Servers...))...)
	check(err)
	return client
}

// Idempotence and acks=all are franz-go's defaults.
func (franzGo) produce(o options, acknowledged func([]byte)) sender {
	var opts []kgo.Opt
	if o.Compression != nil {
		codecs := map[string]kgo.CompressionCodec{"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
		opts = append(opts, kgo.ProducerBatchCompression(codecs[*o.Compression]))
	}
	if o.LingerMs != nil {
		opts = append(opts, kgo.ProducerLinger(time.Duration(*o.LingerMs)*time.Millisecond))
	}
	client := newFranzGo(o, opts...)
	done := func(record *kgo.Record, err error) {
		check(err)
		acknowledged(record.Value)
	}
	return func(topic string, key, value []byte) {
		client.Produce(context.Background(), &kgo.Record{Topic: topic, Key: key, Value: value}, done)
	}
}

func (franzGo) consume(o options, from offsets, received func([]byte)) {
	assigned := map[string]map[int32]kgo.Offset{}
	for topic, partitions := range from {
		assigned[topic] = map[int32]kgo.Offset{}
		for partition, offset := range partitions {
			assigned[topic][partition] = kgo.NewOffset().At(offset)
		}
	}
	client := newFranzGo(o, kgo.ConsumePartitions(assigned))
	go func() {
		for {
			fetches := client.PollFetches(context.Background())
			check(fetches.Err())
			fetches.EachRecord(func(record *kgo.Record) { received(record.Value) })
		}
	}()
}

// Returns the high watermarks, retrying until all partitions are online.
func endOffsets(o options) offsets {
	client := newFranzGo(o)
	defer client.Close()
	for deadline := now() + timeout; ; time.Sleep(100 * time.Millisecond) {
		ends, err := listOffsets(client, o.Topics)
		if err == nil {
			return ends
		}
		if now() > deadline {
			log.Fatal("cannot list offsets: ", err)
		}
	}
}

func listOffsets(client *kgo.Client, topics map[string]int32) (offsets, error) {
	const latest = -1
	request, ends := kmsg.NewPtrListOffsetsRequest(), offsets{}
	for name, partitions := range topics {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index := range partitions {
			partition := kmsg.NewListOffsetsRequestTopicPartition()
			partition.Partition, partition.Timestamp = index, latest
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics, ends[name] = append(request.Topics, topic), map[int32]int64{}
	}
	response, err := request.RequestWith(context.Background(), client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			ends[topic.Topic][partition.Partition] = partition.Offset
			err = cmp.Or(err, kerr.ErrorForCode(partition.ErrorCode))
		}
	}
	return ends, err
}
