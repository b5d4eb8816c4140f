#!/usr/bin/env bash
# Expected: an idempotent producer's first batch in a new partition must have sequence 0. So if that batch is rejected
# while the second batch is in flight, the second batch is rejected too.
#
# Observed with Apache Kafka 4.4.0: the batch with sequence 0 gets UNKNOWN_TOPIC_OR_PARTITION (3), because the topic is still
# being created. The batch with sequence 1, on the same connection, is then appended at offset 0. The retry of the first
# gets OUT_OF_ORDER_SEQUENCE_NUMBER (45) and can never be stored. A producer with several requests in flight should wait
# for its first acknowledgement in each partition.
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
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.4</version></dependency>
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
TEXT
cat >Sequences.java <<'JAVA'
import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.*;

class Sequences {
    static short produce(Socket socket, int sequence) throws Exception {
        var records = MemoryRecords.withIdempotentRecords(Compression.NONE, 7, (short) 0, sequence, new SimpleRecord(new byte[1]));
        var data = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(10_000);
        data.topicData().add(new ProduceRequestData.TopicProduceData().setName("t")
            .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData().setRecords(records))));
        var header = new RequestHeader(ApiKeys.PRODUCE, (short) 11, "finding", 1);
        ByteBuffer request = new ProduceRequest(data, (short) 11).serializeWithHeader(header);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + request.remaining()).putInt(request.remaining()).put(request).array());
        var input = new DataInputStream(socket.getInputStream());
        var response = (ProduceResponse) AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
        return response.data().responses().iterator().next().partitionResponses().get(0).errorCode();
    }

    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092")); var socket = new Socket("127.0.0.1", 19092)) {
            short first = produce(socket, 0);
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
            Thread.sleep(2000);
            admin.listOffsets(Map.of(new TopicPartition("t", 0), OffsetSpec.latest())).all().get();
            System.out.println(first + " " + produce(socket, 1) + " " + produce(socket, 0));
        }
    }
}
JAVA
javac -proc:none -cp "lib/*" Sequences.java

kafka kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null 2>&1
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.log 2>&1 &
until (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 1; done

errors=$(kafka Sequences 2>/dev/null)
echo "error codes for the sequences 0, 1 and 0: $errors"
[[ $errors == "3 0 45" ]] || { echo "expected: 3 0 45" >&2; exit 1; }
