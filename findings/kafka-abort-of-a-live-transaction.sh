#!/usr/bin/env bash
# Expected: if an administrator aborts a transaction that is still in progress, the producer's commit fails.
#
# Observed with Apache Kafka 4.3.1: the commit succeeds, and read_committed consumers never receive the record. The
# abort (Admin.abortTransaction, which `kafka-transactions abort` uses) writes a marker to one partition and bypasses
# the transaction coordinator. Confirm that a transaction is hanging before you abort it: `kafka-transactions describe`
# must not list the partition.
#
# Requires a JDK and Maven. Uses ports 19092 and 19093 on 127.0.0.1. Fails if Kafka behaves differently.
set -euo pipefail
version=4.3.1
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
kafka() { java -Xmx400m -cp "lib/*:." "$@" 2>/dev/null; }

cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
TEXT
cat >Abort.java <<'JAVA'
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

class Abort {
    static final Map<String, Object> SERVER = Map.of("bootstrap.servers", "127.0.0.1:19092");
    static final TopicPartition PARTITION = new TopicPartition("payments", 0);

    static int read(String isolation) {
        var settings = new java.util.HashMap<>(SERVER);
        settings.put("isolation.level", isolation);
        int count = 0;
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seekToBeginning(List.of(PARTITION));
            long end = consumer.endOffsets(List.of(PARTITION)).get(PARTITION);
            while (consumer.position(PARTITION) < end) count += consumer.poll(Duration.ofSeconds(1)).count();
        }
        return count;
    }

    public static void main(String[] args) throws Exception {
        var settings = new java.util.HashMap<>(SERVER);
        settings.put("transactional.id", "cashier");
        try (var admin = Admin.create(SERVER);
             var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("payments", "100 coins")).get();
            for (var state : admin.describeProducers(List.of(PARTITION)).partitionResult(PARTITION).get().activeProducers()) {
                admin.abortTransaction(new AbortTransactionSpec(PARTITION, state.producerId(), (short) state.producerEpoch(),
                    state.coordinatorEpoch().orElse(0))).all().get();
            }
            producer.commitTransaction();
            System.out.println("commit succeeded");
        }
        System.out.println("read_uncommitted reads " + read("read_uncommitted") + ", read_committed reads " + read("read_committed"));
    }
}
JAVA
javac -cp "lib/*" Abort.java

kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.properties.log 2>&1 &
until (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 1; done
seen=$(kafka Abort)
echo "$seen"
[[ $seen == "commit succeeded
read_uncommitted reads 1, read_committed reads 0" ]]
