// Submits programs and waits for their verdicts, as a web server would on behalf of its users.
//
// usage: submit KAFKA PARTITION FILE...
//
// Verdicts arrive in PARTITION of the topic `verdicts`. Give each running server its own partition.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	partition, err := strconv.Atoi(os.Args[2])
	check(err)

	// Fetch the end offset before submitting anything: all of our verdicts will be appended after it.
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]))
	check(err)
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, "verdicts")
	check(err)
	end, ok := ends.Lookup("verdicts", int32(partition))
	if !ok || end.Err != nil {
		log.Fatalf("the topic verdicts has no partition %d: %v", partition, end.Err)
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{"verdicts": {int32(partition): kgo.NewOffset().At(end.Offset)}})

	started := time.Now()
	pending := map[string]string{}
	for _, file := range os.Args[3:] {
		program, err := os.ReadFile(file)
		check(err)
		id := rand.Text()
		pending[id] = filepath.Base(file)
		client.Produce(ctx, &kgo.Record{
			Topic: "submissions", Key: []byte(id), Value: program,
			Headers: []kgo.RecordHeader{{Key: "reply-to", Value: []byte(os.Args[2])}},
		}, func(_ *kgo.Record, err error) { check(err) })
	}
	for len(pending) > 0 {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		fetches.EachRecord(func(verdict *kgo.Record) {
			id := string(verdict.Key)
			if name, ok := pending[id]; ok { // otherwise it is a duplicate
				fmt.Printf("%s: %s after %d ms\n", name, verdict.Value, time.Since(started).Milliseconds())
				delete(pending, id)
			}
		})
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
