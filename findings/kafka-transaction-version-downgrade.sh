#!/usr/bin/env bash
# Expected: after `kafka-features downgrade --feature transaction.version=0`, restarted transactional producers fall back
# to the older protocol and keep working.
#
# Observed with Apache Kafka 4.3.1 (broker and Java client): a transactional id that was used at level 2 can no longer
# be initialized. initTransactions fails with "The version of API is not supported", and the broker logs "Attempted to
# write a non-default clientTransactionVersion at version 0". The id's state in __transaction_state retains a field that
# level 0 records cannot represent. New ids work, as do ids used only by librdkafka 2.16, which leaves the field at 0.
# Upgrade the feature again, or give the producers new transactional ids.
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
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>$version</version></dependency>
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.1</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
kafka() { java -Xmx400m -cp "lib/*:." "$@"; }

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
cat >Commit.java <<'JAVA'
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

class Commit {
    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:19092", "transactional.id", args[0]);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", "value"));
            producer.commitTransaction();
            System.out.println("committed");
        } catch (Exception error) {
            System.out.println(error.getMessage());
        }
    }
}
JAVA
javac -cp "lib/*" Commit.java

kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null 2>&1
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.properties.log 2>&1 &
until (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 1; done

expect() {
  echo "$1: $3"
  [[ $3 == *"$2"* ]] || { echo "expected: $2" >&2; exit 1; }
}
expect "at level 2" "committed" "$(kafka Commit orders 2>/dev/null)"
kafka org.apache.kafka.tools.FeatureCommand --bootstrap-server 127.0.0.1:19092 downgrade --feature transaction.version=0 2>/dev/null
expect "at level 0, the same id" "The version of API is not supported" "$(kafka Commit orders 2>/dev/null)"
expect "at level 0, a new id" "committed" "$(kafka Commit invoices 2>/dev/null)"
