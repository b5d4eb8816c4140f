#!/usr/bin/env bash
# Expected: rsyslog forwards a line from the last second of the year to Kafka, even if it arrives just after midnight.
#
# Observed with rsyslog 8.2302.0, librdkafka 2.0.2 and Apache Kafka 4.4.0, all with default settings: of three lines, the topic
# has only "[later]". An RFC 3164 timestamp has no year, and rsyslog fills in the current one. omkafka makes that the record's
# timestamp, which is then almost a year ahead. Since 4.0, Kafka rejects a batch with a record that is more than an hour ahead
# (message.timestamp.after.max.ms), so the correctly dated line in the same batch is lost too. rsyslog does not retry them.
#
# Seen on 1 January; it works alike until the last hour of the year. Requires Debian 12, a JDK and Maven. Uses ports 19092 to
# 19094 on 127.0.0.1.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

apt-get download -qq rsyslog=8.2302.0-1+deb12u2 rsyslog-kafka=8.2302.0-1+deb12u2 librdkafka1=2.0.2-1 libfastjson4 libestr0 2>/dev/null
for package in *.deb; do dpkg-deb --extract "$package" .; done
libraries=$(echo "$folder"/usr/lib/*-linux-gnu)
cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>4.4.0</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=jars

cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
TEXT
cat >rsyslog.conf <<'TEXT'
module(load="imtcp")
module(load="omkafka")
input(type="imtcp" address="127.0.0.1" port="19094")
template(name="message" type="string" string="%msg:2:$%")
action(type="omkafka" broker="127.0.0.1:19092" topic="logs" template="message")
TEXT

kafka() { java -Xmx400m -cp "jars/*" "$@" 2>>kafka.log; }
kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null
java -Xmx400m -cp "jars/*" kafka.Kafka server.properties >server.log 2>&1 &
kafka org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:19092 --create --topic logs >/dev/null
LD_LIBRARY_PATH=$libraries usr/sbin/rsyslogd -n -i "$folder/pid" -M "$libraries/rsyslog" -f rsyslog.conf &
export LC_ALL=C
sleep 5
printf '<13>Dec 31 23:59:59 shop basket: old year\n<13>%(%b %e %T)T shop basket: new year\n' -1 >/dev/tcp/127.0.0.1/19094
sleep 10
printf '<13>%(%b %e %T)T shop basket: later\n' -1 >/dev/tcp/127.0.0.1/19094

records=$(kafka org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server 127.0.0.1:19092 --topic logs --partition 0 \
  --offset earliest --timeout-ms 20000)
echo "the topic has [$records]"
[[ $records == later ]]
