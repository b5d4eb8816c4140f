#!/usr/bin/env bash
# Expected: when the Java producer's commitTransaction() returns, every record that was sent in the transaction is part of it.
#
# Observed with Apache Kafka 4.4.0: each transaction sends a debit and a credit, and "transaction 843 was committed with [debit]".
# The sender thread first notes that no batch is incomplete, and then takes the next transactional request. If the
# application sends a record and commits in between, EndTxn goes out before that record.
#
# The producer runs interpreted and on one core, which makes the race likelier. Requires a JDK and Maven. Uses ports 19092
# and 19093 on 127.0.0.1. Fails if no transaction is torn in 15 minutes.
set -euo pipefail
version=4.4.0
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib

cat >server.properties <<TEXT
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
add.partitions.to.txn.retry.backoff.ms=1
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
TEXT
cat >Commits.java <<'JAVA'
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

class Commits {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:19092", "transactional.id", "finding", "linger.ms", 0,
                                              "isolation.level", "read_committed");
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        long deadline = System.currentTimeMillis() + 900_000;
        for (int count = 1; System.currentTimeMillis() < deadline; count++) {
            producer.beginTransaction();
            long offset = producer.send(new ProducerRecord<>("t", "debit")).get().offset();
            LockSupport.parkNanos((long) (Math.random() * 300_000));
            var second = producer.send(new ProducerRecord<>("t", "credit"));
            producer.commitTransaction();
            if (second.isDone() && second.get().offset() == offset + 1) continue;

            Thread.sleep(5000);
            var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            consumer.assign(List.of(new TopicPartition("t", 0)));
            consumer.seek(new TopicPartition("t", 0), offset);
            var values = new ArrayList<String>();
            consumer.poll(Duration.ofMinutes(1)).forEach(record -> values.add(record.value()));
            System.out.println("transaction " + count + " was committed with " + values);
            System.exit(values.equals(List.of("debit")) ? 0 : 1);
        }
        throw new AssertionError("all transactions were whole");
    }
}
JAVA
javac -proc:none -cp "lib/*" Commits.java

java -cp "lib/*" kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null 2>&1
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.log 2>&1 &
taskset -c 0 java -Xint -cp "lib/*:." Commits
