#!/usr/bin/env bash
# Expected: DescribeQuorum lists each observer once, and its last fetch is never later than the end of its process.
#
# Observed with Apache Kafka 4.4.0: a controller is killed, formatted again and restarted, three times. The leader then lists
# that node id three times, once for each directory id, and the last fetch of a directory was 175 to 297 ms after its
# process had ended. Presumably the leader takes the time again when it answers a waiting fetch.
#
# Requires a JDK and Maven. Uses ports 19093 and 19193 on 127.0.0.1.
set -euo pipefail
version=4.4.0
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

# start ID PORT FORMAT_OPTION
start() {
  rm -rf "data-$1"
  printf '%s\n' process.roles=controller "node.id=$1" "listeners=CONTROLLER://127.0.0.1:$2" controller.listener.names=CONTROLLER \
    controller.quorum.bootstrap.servers=127.0.0.1:19093 "log.dirs=$folder/data-$1" >"$1.properties"
  java -cp 'lib/*' kafka.tools.StorageTool format -t q1Sh-9_ISia_zwGINzRvyQ -c "$1.properties" "$3" &>/dev/null
  java -cp 'lib/*' kafka.Kafka "$1.properties" &>"$1.log" &
}
describe() {
  java -cp 'lib/*' org.apache.kafka.tools.MetadataQuorumCommand --bootstrap-controller 127.0.0.1:19093 describe --replication 2>/dev/null
}

start 1 19093 --standalone
late=0
for _ in 1 2 3; do
  start 2 19193 --no-initial-controllers
  observer=$! directory=$(sed -n 's/^directory.id=//p' data-2/meta.properties)
  for _ in {1..30}; do describe | grep -qFe "$directory" && break; done
  sleep 3
  kill -9 $observer
  wait $observer 2>/dev/null || true
  ended_ms=$(date +%s%3N)
  sleep 1
  fetched_ms=$(describe | awk -v directory="$directory" '$2 == directory { print $5 }')
  echo "directory $directory: the last fetch is $((fetched_ms - ended_ms)) ms after the process ended"
  late=$((late + (fetched_ms > ended_ms)))
done
entries=$(describe | grep -c '^2[[:space:]]')
echo "node 2 is listed $entries times"
((entries == 3 && late > 0))
