// franz-go clients that produce and consume while a test injects faults. ../README.md describes the options, the
// commands on standard input, and the output events.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const recordsPerTransaction = 8

type trafficClient struct {
	options
	Kind, Name, Rack string
	Partitions       int32
	PauseMs          time.Duration `json:"pause_ms"`
	AgeMs            time.Duration `json:"age_ms"`
	nextNumber       int
	reader           atomic.Pointer[kgo.Client]
}

func runTraffic(argument string) {
	var clients []*trafficClient
	must(json.Unmarshal([]byte(argument), &clients))
	writing, stopWriting := context.WithCancel(context.Background())
	reading, stopReading := context.WithCancel(context.Background())
	var writers, readers sync.WaitGroup
	for _, c := range clients {
		run := map[string]func(context.Context){
			"producer": c.produce, "transactions": c.transact, "reader": c.read, "member": c.readAsMember, "worker": c.work}[c.Kind]
		if c.Kind == "producer" || c.Kind == "transactions" {
			writers.Go(func() { run(writing) })
		} else {
			readers.Go(func() { run(reading) })
		}
	}
	commands := bufio.NewScanner(os.Stdin)
	commands.Scan()
	stopWriting()
	writers.Wait()
	fmt.Println("written")
	commands.Scan()
	stopReading()
	readers.Wait()
}

// nowMs reads CLOCK_MONOTONIC, which package time does not expose.
func nowMs() int64 {
	var now syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, 1, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano() / 1e6
}

func (c *trafficClient) emit(event string, details ...any) {
	fmt.Println(append([]any{nowMs(), c.Name, event}, details...)...)
}

func (c *trafficClient) connect(more ...kgo.Opt) *kgo.Client {
	// A frozen broker keeps its connections open, so only these timeouts make a client fail over. Each request that is
	// queued for that broker waits for its own TLS handshake.
	opts := append(connectionOpts(c.options), kgo.ClientID(c.Name), kgo.DialTimeout(2*time.Second), kgo.RequestTimeoutOverhead(5*time.Second),
		kgo.ProduceRequestTimeout(5*time.Second), kgo.FetchMaxWait(500*time.Millisecond), kgo.MetadataMaxAge(10*time.Second),
		kgo.AlwaysRetryEOF()) // docs/limits.md
	client, err := kgo.NewClient(append(opts, more...)...)
	must(err)
	return client
}

// send calls onDelivery with the details of an `acknowledged` event.
func (c *trafficClient) send(client *kgo.Client, partition int32, onDelivery func([]any, error)) {
	number, sentMs := c.nextNumber, nowMs()
	c.nextNumber++
	record := &kgo.Record{Topic: c.Topic, Partition: partition, Timestamp: time.Now().Add(-c.AgeMs * time.Millisecond),
		Value: fmt.Appendf(nil, "%s:%d:%s", c.Name, number, strings.Repeat("x", rand.Intn(200)))}
	client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
		onDelivery([]any{r.Partition, number, r.Offset, sentMs}, err)
	})
	time.Sleep(c.PauseMs * time.Millisecond)
}

func (c *trafficClient) produce(writing context.Context) {
	client := c.connect(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.StopProducerOnDataLossDetected())
	defer client.Close()
	for writing.Err() == nil {
		c.send(client, 0, func(details []any, err error) {
			if err != nil {
				c.emit("failed", "record", details[1], "of partition", details[0], err)
			} else {
				c.emit("acknowledged", details...)
			}
		})
	}
	must(client.Flush(context.Background()))
}

// transact commits most transactions and aborts every fifth. After an error, a new producer takes over.
func (c *trafficClient) transact(writing context.Context) {
	for {
		client := c.connect(kgo.TransactionalID(c.Name), kgo.TransactionTimeout(20*time.Second),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		_, _, err := client.ProducerID(context.Background()) // aborts the predecessor's transaction
		for round := 1; err == nil && writing.Err() == nil; round++ {
			err = c.runTransaction(client, round%5 != 0)
		}
		client.Close()
		if err == nil {
			return
		}
		c.emit("replaced", err)
		time.Sleep(time.Second)
	}
}

func (c *trafficClient) runTransaction(client *kgo.Client, shouldCommit bool) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	var delivered [][]any
	var failure error
	first := c.nextNumber
	for range recordsPerTransaction {
		partition := rand.Int31n(c.Partitions)
		c.emit("added", partition, c.nextNumber, first)
		if !shouldCommit {
			c.emit("aborted", partition, c.nextNumber)
		}
		c.send(client, partition, func(details []any, err error) {
			if delivered = append(delivered, details); err != nil {
				failure = err
			}
		})
	}
	if must(client.Flush(context.Background())); failure != nil {
		return failure
	}
	if err := client.EndTransaction(context.Background(), kgo.TransactionEndTry(shouldCommit)); err != nil || !shouldCommit {
		return err
	}
	for _, details := range delivered {
		c.emit("acknowledged", details...)
	}
	return nil
}

func (c *trafficClient) poll(reading context.Context, client *kgo.Client, event string) []*kgo.Record {
	time.Sleep(100 * time.Millisecond)
	fetches := client.PollFetches(reading)
	fetches.EachError(func(_ string, _ int32, err error) {
		if _, isLoss := errors.AsType[*kgo.ErrDataLoss](err); isLoss || errors.Is(err, kerr.OffsetOutOfRange) {
			c.emit("failed", err)
		} else if reading.Err() == nil {
			c.emit("retries", err)
		}
	})
	for _, r := range fetches.Records() {
		if r.Attrs.IsControl() {
			continue
		}
		content := strings.SplitN(string(r.Value), ":", 3)
		c.emit(event, r.Partition, r.Offset, content[0], content[1])
	}
	return fetches.Records()
}

func (c *trafficClient) OnFetchBatchRead(broker kgo.BrokerMetadata, topic string, partition int32, _ kgo.FetchBatchMetrics) {
	if client := c.reader.Load(); client != nil {
		if leader, _, err := client.PartitionLeader(topic, partition); err == nil && leader != broker.NodeID {
			c.emit("follower", partition)
		}
	}
}

func (c *trafficClient) read(reading context.Context) {
	client := c.connect(kgo.ConsumeTopics(c.Topic), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.Rack(c.Rack), kgo.WithHooks(c),
		kgo.KeepControlRecords(),                            // findings/franz-go-marker-looks-like-data-loss.sh
		kgo.RecheckPreferredReplicaInterval(15*time.Second)) // or it stays with a dead follower for 30 minutes
	defer client.Close()
	c.reader.Store(client)
	for reading.Err() == nil {
		c.poll(reading, client, "read")
	}
}

func (c *trafficClient) readAsMember(reading context.Context) {
	client := c.connect(kgo.ConsumeTopics(c.Topic), kgo.ConsumerGroup(c.Group), kgo.Balancers(kgo.RangeBalancer()),
		kgo.SessionTimeout(20*time.Second), kgo.RebalanceTimeout(30*time.Second), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			for _, partition := range added[c.Topic] {
				c.emit("assigned", partition)
			}
		}))
	defer client.Close()
	for reading.Err() == nil {
		if records := c.poll(reading, client, "processed"); client.CommitRecords(reading, records...) == nil {
			for _, r := range records {
				c.emit("committed", r.Partition, r.Offset+1)
			}
		}
		client.AllowRebalance()
	}
}

func (c *trafficClient) work(reading context.Context) {
	client := c.connect(kgo.ConsumeTopics(c.Topic), kgo.ShareGroup(c.Group))
	defer client.Close()
	for reading.Err() == nil {
		for _, r := range c.poll(reading, client, "processed") {
			r.Ack(kgo.AckAccept)
		}
	}
}
