#!/usr/bin/env bash
# Expected: a consumer reports data loss only if the log has lost something that it had read.
#
# Observed with franz-go 1.22.2 and Apache Kafka 4.4.0: the consumer moves its offset past a transaction marker, but
# keeps the leader epoch of the last record that it returned. If the leader epoch changed between the two, the next
# validation of its position (KIP-320) reports ErrDataLoss on an intact log. KeepControlRecords() avoids it:
#
#   keeps markers false: topic t partition 0 lost records; the client consumed to offset 2 epoch 0 but was reset to offset 1 epoch 0
#   keeps markers true: no loss
#
# Requires a JDK, Maven and Go. Fails if the output changes.
set -euo pipefail
version=4.4.0
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.4</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib

cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9192,CONTROLLER://127.0.0.1:9193
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.bootstrap.servers=127.0.0.1:9193
log.dirs=$folder/data
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
TEXT
cat >main.go <<'GO'
package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers("127.0.0.1:9192"))...)
	check(err)
	return client
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	defer cancel()
	producer := connect(kgo.TransactionalID("id"), kgo.TransactionTimeout(10*time.Minute), kgo.AllowAutoTopicCreation())
	var broker *exec.Cmd
	restart := func() { // begins a new leader epoch
		if broker != nil {
			broker.Process.Signal(syscall.SIGTERM)
			broker.Wait()
		}
		broker = exec.Command("java", "-XX:TieredStopAtLevel=1", "-cp", "lib/*", "kafka.Kafka", "server.properties")
		check(broker.Start())
		for producer.Ping(ctx) != nil {
			check(ctx.Err())
			time.Sleep(time.Second)
		}
	}
	defer func() { broker.Process.Kill() }()
	transact := func(beforeCommit func()) {
		check(producer.BeginTransaction())
		check(producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		beforeCommit()
		check(producer.EndTransaction(ctx, kgo.TryCommit))
	}
	readTo := func(consumer *kgo.Client, offset int64) string {
		for outcome := "no loss"; ; check(ctx.Err()) {
			fetches := consumer.PollFetches(ctx)
			if loss := new(kgo.ErrDataLoss); errors.As(fetches.Err(), &loss) {
				outcome = loss.Error()
			}
			if records := fetches.Records(); len(records) > 0 && records[len(records)-1].Offset >= offset {
				return outcome
			}
		}
	}

	restart()
	transact(restart)
	topic, committed := kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())
	consumers := []*kgo.Client{connect(topic, committed), connect(topic, committed, kgo.KeepControlRecords())}
	for _, consumer := range consumers {
		readTo(consumer, 0)
	}
	restart()
	transact(func() {})
	for i, consumer := range consumers {
		fmt.Printf("keeps markers %t: %s\n", i == 1, readTo(consumer, 2))
	}
}
GO
go mod init finding
go get github.com/twmb/franz-go/pkg/kgo@v1.22.2
java -cp 'lib/*' kafka.tools.StorageTool format --standalone -t AAAAAAAAAAAAAAAAAAAAAg -c server.properties >/dev/null
go run . | tee seen
diff - seen <<'TEXT'
keeps markers false: topic t partition 0 lost records; the client consumed to offset 2 epoch 0 but was reset to offset 1 epoch 0
keeps markers true: no loss
TEXT
