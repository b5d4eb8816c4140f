#!/usr/bin/env bash
# Expected: a clean shutdown trims every preallocated index, so kafka-dump-log's sanity check passes on a stopped node.
#
# Observed with Apache Kafka 4.4.0: after a clean shutdown, the metadata log's indexes still have their preallocated
# 10 MiB, and `kafka-dump-log --index-sanity-check` reports the healthy node's time index as corrupt
# ("CorruptIndexException: Corrupt time index found") as soon as it has one real entry. Kafka 4.3.1 trims the indexes
# to their entries, and passes the check.
#
# Requires a JDK and Maven. Uses ports 19092 and 19093 on 127.0.0.1. Fails if Kafka behaves differently.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

# expect VERSION TIME_INDEX_KIB VERDICT
expect() {
  mkdir "$folder/$1" && cd "$folder/$1"
  for artifact in kafka_2.13 kafka-tools; do
    echo "<dependency><groupId>org.apache.kafka</groupId><artifactId>$artifact</artifactId><version>$1</version></dependency>"
  done >dependencies
  echo "<project><modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId>
    <version>1</version><dependencies>$(<dependencies)</dependencies></project>" >pom.xml
  mvn -q dependency:copy-dependencies -DoutputDirectory=lib
  printf '%s\n' process.roles=broker,controller node.id=1 log.dirs=data controller.listener.names=CONTROLLER \
    listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093 controller.quorum.bootstrap.servers=127.0.0.1:19093 >node.properties
  local java=(java -Xmx400m -cp "lib/*") index=data/__cluster_metadata-0/00000000000000000000.timeindex verdict

  "${java[@]}" kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c node.properties &>/dev/null
  "${java[@]}" kafka.Kafka node.properties &>node.log &
  "${java[@]}" org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:19092 --create --topic t --partitions 100 &>/dev/null
  kill $! && { wait $! || true; }
  [[ -f data/.kafka_cleanshutdown ]] || { echo "the shutdown was not clean" >&2; exit 1; }

  verdict=$("${java[@]}" org.apache.kafka.tools.DumpLogSegments --index-sanity-check --files $index 2>&1 || true)
  echo "$1: the time index has $(stat -c %s $index) bytes; $(grep -m 1 -oE 'passed sanity check|Corrupt time index found' <<<"$verdict")"
  [[ $(($(stat -c %s $index) / 1024)) == "$2" && $verdict == *"$3"* ]] || { echo "expected $2 KiB and: $3" >&2; exit 1; }
}

expect 4.3.1 0 "passed sanity check"
expect 4.4.0 10239 "Corrupt time index found"
