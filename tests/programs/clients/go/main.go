// Command-line wrapper for franz-go, with the same two commands as the other test clients: see
// tests/programs/clients/README.md.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type options struct {
	Bootstrap, Topic, Codec, Acks, Group string
	Idempotent                           bool
	Count                                int
	Security                             security
}

type security struct {
	Protocol, Ca, Certificate, Key, Mechanism, Username, Password string
}

type record struct {
	Partition *int32       `json:"p"`
	Offset    int64        `json:"o"`
	Timestamp int64        `json:"t"`
	Key       []byte       `json:"k"`
	Value     []byte       `json:"v"`
	Headers   [][2]*string `json:"h"`
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	if os.Args[1] == "traffic" {
		runTraffic(os.Args[2])
		return
	}
	var o options
	must(json.Unmarshal([]byte(os.Args[2]), &o))
	if os.Args[1] == "produce" {
		produce(o)
	} else {
		consume(o)
	}
}

var codecs = map[string]kgo.CompressionCodec{
	"": kgo.NoCompression(), "none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// newPartitioner uses the record's partition if it has one, and otherwise the partition that Kafka's Java client would choose.
func newPartitioner() kgo.Partitioner {
	sticky := kgo.StickyKeyPartitioner(nil)
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		fallback := sticky.ForTopic(topic)
		return func(r *kgo.Record, n int) int {
			if r.Partition >= 0 {
				return int(r.Partition)
			}
			return fallback.Partition(r, n)
		}
	})
}

// connectionOpts returns the options shared by producers and consumers: bootstrap servers, TLS and SASL.
func connectionOpts(o options) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(strings.Split(o.Bootstrap, ",")...)}
	s := o.Security
	if strings.HasSuffix(s.Protocol, "SSL") {
		config := &tls.Config{RootCAs: x509.NewCertPool()}
		ca, err := os.ReadFile(s.Ca)
		must(err)
		config.RootCAs.AppendCertsFromPEM(ca)
		if s.Certificate != "" {
			cert, err := tls.LoadX509KeyPair(s.Certificate, s.Key)
			must(err)
			config.Certificates = []tls.Certificate{cert}
		}
		opts = append(opts, kgo.DialTLSConfig(config))
	}
	switch s.Mechanism {
	case "PLAIN":
		opts = append(opts, kgo.SASL(plain.Auth{User: s.Username, Pass: s.Password}.AsMechanism()))
	case "OAUTHBEARER":
		opts = append(opts, kgo.SASL(oauth.Auth{Token: s.Password}.AsMechanism()))
	case "SCRAM-SHA-256":
		opts = append(opts, kgo.SASL(scram.Auth{User: s.Username, Pass: s.Password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		opts = append(opts, kgo.SASL(scram.Auth{User: s.Username, Pass: s.Password}.AsSha512Mechanism()))
	}
	return opts
}

func produce(o options) {
	opts := append(connectionOpts(o), kgo.ProducerBatchCompression(codecs[o.Codec]), kgo.RecordPartitioner(newPartitioner()),
		kgo.ProducerLinger(20 * time.Millisecond), kgo.AllowAutoTopicCreation(), kgo.ProducerBatchMaxBytes(16<<20))
	switch o.Acks {
	case "0":
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()))
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !o.Idempotent {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(opts...)
	must(err)
	defer client.Close()
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 64<<20)
	var records []*kgo.Record
	for lines.Scan() {
		var r record
		must(json.Unmarshal(lines.Bytes(), &r))
		rec := &kgo.Record{Topic: o.Topic, Key: r.Key, Value: r.Value, Partition: -1}
		if r.Partition != nil {
			rec.Partition = *r.Partition
		}
		if r.Timestamp != 0 {
			rec.Timestamp = time.UnixMilli(r.Timestamp)
		}
		for _, h := range r.Headers {
			var value []byte
			if h[1] != nil {
				must(json.Unmarshal([]byte(`"`+*h[1]+`"`), &value))
			}
			rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: *h[0], Value: value})
		}
		records = append(records, rec)
	}
	for _, result := range client.ProduceSync(context.Background(), records...) {
		must(result.Err)
	}
	for _, r := range records {
		fmt.Printf("{\"p\":%d,\"o\":%d}\n", r.Partition, r.Offset)
	}
}

func consume(o options) {
	opts := append(connectionOpts(o), kgo.ConsumeTopics(o.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if o.Group != "" {
		opts = append(opts, kgo.ConsumerGroup(o.Group), kgo.DisableAutoCommit())
	}
	client, err := kgo.NewClient(opts...)
	must(err)
	context, cancel := context.WithTimeout(context.Background(), 120*time.Second)
	defer cancel()
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	var records []*kgo.Record
	for len(records) < o.Count && context.Err() == nil {
		fetches := client.PollRecords(context, o.Count-len(records))
		records = append(records, fetches.Records()...)
	}
	for _, r := range records {
		headers := [][2]any{}
		for _, h := range r.Headers {
			headers = append(headers, [2]any{h.Key, h.Value})
		}
		line, err := json.Marshal(map[string]any{"p": r.Partition, "o": r.Offset, "t": r.Timestamp.UnixMilli(), "k": r.Key, "v": r.Value,
			"h": headers})
		must(err)
		fmt.Fprintf(out, "%s\n", line)
	}
	if o.Group != "" {
		must(client.CommitRecords(context, records...))
	}
	client.Close()
}
