#!/usr/bin/env bash
# Expected: if an idempotent producer retries a batch after a lost response, the broker detects the duplicate regardless of
# the record timestamps.
#
# Observed with Apache Kafka 4.4.0: deduplication fails if the records are older than producer.id.expiration.ms (one
# day), as when a topic is mirrored or backfilled from an archive. The broker derives a producer's age from its record
# timestamps. The next expiration check (every ten minutes) therefore removes a producer that has just written, and the
# retried batch is appended again. Topics with message.timestamp.type=LogAppendTime are not affected.
#
# Requires a JDK and Maven. Uses ports 19092 and 19093 on 127.0.0.1. Fails if Kafka behaves differently.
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
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.1</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
kafka() { java -Xmx400m -cp "lib/*:." "$@"; }

# Shorten the producer id expiration check interval; everything else uses the defaults.
cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
offsets.topic.replication.factor=1
producer.id.expiration.check.interval.ms=1000
TEXT

# Sends a batch and retries it three seconds later, like a producer that was disconnected before the response arrived.
cat >Repeat.java <<'JAVA'
import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;

class Repeat {
    static ByteBufferAccessor ask(Socket socket, ApiKeys api, int version, ApiMessage body) throws Exception {
        var header = new RequestHeaderData().setRequestApiKey(api.id).setRequestApiVersion((short) version).setClientId("repeat");
        ByteBuffer head = MessageUtil.toByteBufferAccessor(header, (short) 2).buffer();
        ByteBuffer rest = MessageUtil.toByteBufferAccessor(body, (short) version).buffer();
        var frame = ByteBuffer.allocate(4 + head.remaining() + rest.remaining());
        frame.putInt(head.remaining() + rest.remaining()).put(head).put(rest);
        socket.getOutputStream().write(frame.array());
        var in = new DataInputStream(socket.getInputStream());
        var answer = ByteBuffer.wrap(in.readNBytes(in.readInt()));
        answer.position(5);  // the correlation id and the empty list of tagged fields
        return new ByteBufferAccessor(answer);
    }

    public static void main(String[] args) throws Exception {
        long timestamp = System.currentTimeMillis() - Long.parseLong(args[1]) * 3_600_000;
        try (var socket = new Socket("127.0.0.1", 19092)) {
            var init = new InitProducerIdRequestData().setTransactionalId(null).setTransactionTimeoutMs(60_000);
            InitProducerIdResponseData self;
            do {
                self = new InitProducerIdResponseData(ask(socket, ApiKeys.INIT_PRODUCER_ID, 5, init), (short) 5);
            } while (self.errorCode() != 0);  // a new broker has no producer ids yet
            for (int time = 0; time < 2; ++time) {
                var records = MemoryRecords.withIdempotentRecords(Compression.NONE, self.producerId(), self.producerEpoch(), 0,
                    new SimpleRecord(timestamp, "value".getBytes()));
                var partition = new ProduceRequestData.PartitionProduceData().setIndex(0).setRecords(records);
                var topics = new ProduceRequestData.TopicProduceDataCollection();
                topics.add(new ProduceRequestData.TopicProduceData().setName(args[0]).setPartitionData(List.of(partition)));
                var produce = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(10_000).setTopicData(topics);
                var answer = new ProduceResponseData(ask(socket, ApiKeys.PRODUCE, 11, produce), (short) 11);
                var result = answer.responses().iterator().next().partitionResponses().get(0);
                System.out.print((time == 0 ? "offset " : ", again: offset ") + result.baseOffset() + " error " + result.errorCode());
                Thread.sleep(3_000);
            }
        }
    }
}
JAVA
javac -cp "lib/*" Repeat.java

kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null 2>&1
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.properties.log 2>&1 &
until (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 1; done
for topic in new old "stamped --config message.timestamp.type=LogAppendTime"; do
  # shellcheck disable=SC2086
  kafka org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:19092 --create --topic $topic >/dev/null 2>&1
done

expect() {
  echo "$1: $3"
  [[ $3 == "$2" ]] || { echo "expected: $2" >&2; exit 1; }
}
expect "records of now" "offset 0 error 0, again: offset 0 error 0" "$(kafka Repeat new 0 2>/dev/null)"
expect "records of the day before" "offset 0 error 0, again: offset 1 error 0" "$(kafka Repeat old 25 2>/dev/null)"
expect "the same, with the time of the append" "offset 0 error 0, again: offset 0 error 0" "$(kafka Repeat stamped 25 2>/dev/null)"
