#!/usr/bin/env bash
# Expected: the broker's num.partitions applies to every topic created without a partition count.
#
# Observed with Apache Kafka 4.3.1, with the controller and broker in separate processes: the broker's num.partitions
# applies only to auto-created topics. `kafka-topics --create` and the admin client use the controller's value, which
# defaults to 1. The same is true of default.replication.factor, so a cluster whose brokers all set it to 3 creates
# topics with a single replica, without any warning.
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
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
kafka() { java -Xmx300m -cp "lib/*" "$@" 2>/dev/null; }

common="controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:19093"
cat >controller.properties <<TEXT
$common
process.roles=controller
node.id=100
listeners=CONTROLLER://127.0.0.1:19093
log.dirs=$folder/controller
TEXT
cat >broker.properties <<TEXT
$common
process.roles=broker
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092
log.dirs=$folder/broker
num.partitions=5
TEXT
kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c controller.properties >/dev/null
kafka kafka.tools.StorageTool format --no-initial-controllers -t TW9sZGF1TW9sZGF1TW9sZA -c broker.properties >/dev/null
java -Xmx400m -cp "lib/*" kafka.Kafka controller.properties >controller.properties.log 2>&1 &
java -Xmx400m -cp "lib/*" kafka.Kafka broker.properties >broker.properties.log 2>&1 &
until (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 1; done

topics() { kafka org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:19092 "$@"; }
topics --create --topic by-admin >/dev/null
echo value | kafka org.apache.kafka.tools.ConsoleProducer --bootstrap-server 127.0.0.1:19092 --topic by-producer

expect() {
  local seen
  seen=$(topics --describe --topic "$1" | grep -o 'PartitionCount: [0-9]*')
  echo "$1: $seen"
  [[ $seen == "PartitionCount: $2" ]] || { echo "expected $2 partitions" >&2; exit 1; }
}
expect by-admin 1
expect by-producer 5
