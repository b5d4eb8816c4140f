#!/usr/bin/env bash
# Expected: a partition that accepts acks=all writes before and after a reassignment also accepts them during it.
#
# Observed with Apache Kafka 4.3.1: with one replica and min.insync.replicas=2, writes succeed, because the minimum is
# capped at the replica count. A reassignment adds its destination to that count before it is in sync, so the leader
# responds with NOT_ENOUGH_REPLICAS until the move ends. Here, a stopped destination keeps the move in progress.
#
# Requires a JDK and Maven. Uses ports 19092 to 19094 on 127.0.0.1. Fails if Kafka behaves differently.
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

start() { # ID ROLES LISTENERS PORT
  printf '%s\n' "node.id=$1" "process.roles=$2" "listeners=$3" "log.dirs=$folder/$1" controller.listener.names=CONTROLLER \
    controller.quorum.voters=1@127.0.0.1:19093 >"$1.properties"
  kafka kafka.tools.StorageTool format -t TW9sZGF1TW9sZGF1TW9sZA -c "$1.properties" >/dev/null
  java -Xmx400m -cp "lib/*" kafka.Kafka "$1.properties" >"$1.log" 2>&1 &
  until (exec 3<>"/dev/tcp/127.0.0.1/$4") 2>/dev/null; do sleep 1; done
}
tool() { java -Xmx300m -cp "lib/*" "org.apache.kafka.tools.$1" --bootstrap-server 127.0.0.1:19092 "${@:2}" 2>&1; }
expect() {
  local seen=accepted output
  output=$(echo value | tool ConsoleProducer --topic t --sync --request-required-acks all) ||
    seen=$(grep -om1 NotEnoughReplicasException <<<"$output")
  echo "$1: $seen"
  [[ $seen == "$2" ]] || { echo "expected: $2" >&2; exit 1; }
}

start 1 broker,controller PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093 19092
start 2 broker PLAINTEXT://127.0.0.1:19094 19094
destination=$!
tool TopicCommand --create --topic t --replica-assignment 1 --config min.insync.replicas=2 >/dev/null
expect before accepted
cat >Move.java <<'JAVA'
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;

class Move {
    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092"))) {
            var target = Optional.of(new NewPartitionReassignment(List.of(2))).filter(unused -> args[0].equals("start"));
            admin.alterPartitionReassignments(Map.of(new TopicPartition("t", 0), target)).all().get();
        }
    }
}
JAVA
kill $destination
wait $destination || true
kafka Move.java start
expect during NotEnoughReplicasException
kafka Move.java cancel
expect after accepted
