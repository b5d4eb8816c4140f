// An application for bench/applications/run: producers send at a steady rate, and each consumer reads every record.
//
// It prints "begin" and "end" around the measurement window, and then its results as JSON. It fails unless every record
// is acknowledged and reaches each consumer exactly once.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"time"
)

// How long the cluster may take to serve all partitions, or to deliver the last record.
const timeout = 2 * time.Minute

// options is passed as JSON in the only command-line argument.
type options struct {
	Client      string
	Servers     []string
	Topics      map[string]int32 // partition count by topic
	Rate        float64          // total records per second across all producers
	ValueBytes  int              `json:"value_bytes"`
	Keys        bool
	Compression *string // nil: the client's default
	LingerMs    *int    `json:"linger_ms"` // nil: the client's default
	Producers   int
	Consumers   int
	Seconds     float64
	// Trusted for TLS, which only franz-go uses here. Empty for plaintext.
	Certificate string
	// Between the warm-up and the measurement.
	PauseSeconds float64 `json:"pause_seconds"`
	// Ends the measurement earlier, when the standard input is closed.
	UntilEndOfInput bool `json:"until_end_of_input"`
}

// Offsets by topic and partition.
type offsets map[string]map[int32]int64

type sender func(topic string, key, value []byte)

// A client library. Its producers and consumers pass record values to the callbacks until the program exits.
type client interface {
	produce(o options, acknowledged func(value []byte)) sender
	consume(o options, from offsets, received func(value []byte))
}

var clients = map[string]client{"franz-go": franzGo{}, "librdkafka": librdkafka{}}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (all offsets) sum() (sum int64) {
	for _, partitions := range all {
		for _, offset := range partitions {
			sum += offset
		}
	}
	return sum
}

func main() {
	log.SetFlags(0)
	debug.SetGCPercent(800) // GC competes with the servers for CPU
	var o options
	check(json.Unmarshal([]byte(os.Args[1]), &o))
	plan := newSchedule(o)
	from := endOffsets(o)

	var consumers []*arrivals
	for n := range o.Consumers {
		consumers = append(consumers, newArrivals(fmt.Sprint("consumer ", n), plan.records))
		clients[o.Client].consume(o, from, consumers[n].add)
	}
	acks := newArrivals("acknowledgements", plan.records)
	var producers []sender
	for range o.Producers {
		producers = append(producers, clients[o.Client].produce(o, acks.add))
	}

	topics, values := slices.Sorted(maps.Keys(o.Topics)), newValues(o.ValueBytes)
	send := func(number int) {
		if number == plan.firstMeasured {
			fmt.Println("begin")
		}
		var key []byte
		if o.Keys {
			key = fmt.Append(nil, "user-", rand.IntN(1_000_000))
		}
		producers[number%len(producers)](topics[rand.IntN(len(topics))], key, values.numbered(number))
	}
	// Warm up: connecting and obtaining a producer id can take seconds, and a partition's first record is more expensive.
	for number := range plan.firstScheduled {
		send(number)
	}
	for _, consumer := range consumers {
		consumer.waitFor(plan.firstScheduled)
	}
	time.Sleep(time.Duration(o.PauseSeconds * float64(time.Second)))
	if o.UntilEndOfInput {
		go func() {
			_, err := io.Copy(io.Discard, os.Stdin)
			check(err)
			plan.isCutShort.Store(true)
		}()
	}
	plan.run(send)
	ended := now()
	fmt.Println("end")

	acks.waitFor(plan.records)
	var endToEnd []time.Duration
	for _, consumer := range consumers {
		consumer.waitFor(plan.records)
		endToEnd = append(endToEnd, consumer.latencies(plan)...)
	}
	// Also check the end offsets, because a duplicate at the end of a log may not have reached any consumer yet.
	if stored := endOffsets(o).sum() - from.sum(); stored != int64(plan.records) {
		log.Fatalf("%d records were sent, but the logs have %d", plan.records, stored)
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"rate":              acks.rate(plan.due(plan.firstMeasured), ended),
		"ack_p50_ms":        percentileMs(acks.latencies(plan), 50),
		"ack_p99_ms":        percentileMs(acks.latencies(plan), 99),
		"end_to_end_p50_ms": percentileMs(endToEnd, 50),
		"end_to_end_p99_ms": percentileMs(endToEnd, 99),
	}))
}
