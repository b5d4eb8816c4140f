#!/usr/bin/env bash
# Expected: ListOffsets by time on a tiered topic (KIP-1075) gets REQUEST_TIMED_OUT only after the request's timeout.
#
# Observed with Apache Kafka 4.4.0: after 23,223 successful requests with a timeout of a minute, the same request got that error in five
# milliseconds, from a healthy broker. DelayedRemoteListOffsets starts with the error as a placeholder, and asks twice
# whether the lookup is done: once to fill in the result, and once to decide whether to respond. A lookup can end in between.
#
# Requires a JDK and Maven. Uses ports 19092 and 19093 on 127.0.0.1. Fails if five minutes pass without such a response.
set -euo pipefail
version=4.4.0
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-storage-api</artifactId><version>$version</version><classifier>test-fixtures</classifier></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib

# The store plays no part, so these are Kafka's own empty plugins.
cat >server.properties <<TEXT
remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteStorageManager
remote.log.metadata.manager.class.name=org.apache.kafka.server.log.remote.storage.NoOpRemoteLogMetadataManager
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
TEXT
cat >Lookups.java <<'JAVA'
import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.message.ListOffsetsRequestData.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;

class Lookups {
    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092"))) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1).configs(Map.of("remote.storage.enable", "true")))).all().get();
        }
        var serializer = new org.apache.kafka.common.serialization.StringSerializer();
        try (var producer = new org.apache.kafka.clients.producer.KafkaProducer<>(Map.of("bootstrap.servers", "127.0.0.1:19092"), serializer, serializer)) {
            producer.send(new org.apache.kafka.clients.producer.ProducerRecord<>("t", "value")).get();
        }
        var header = new RequestHeader(ApiKeys.LIST_OFFSETS, (short) 10, "finding", 1);
        var topic = new ListOffsetsTopic().setName("t").setPartitions(List.of(new ListOffsetsPartition().setTimestamp(1)));
        ByteBuffer request = ListOffsetsRequest.Builder.forConsumer(true, IsolationLevel.READ_UNCOMMITTED)
            .setTargetTimes(List.of(topic)).setTimeoutMs(60_000).build(header.apiVersion()).serializeWithHeader(header);
        byte[] frame = ByteBuffer.allocate(4 + request.remaining()).putInt(request.remaining()).put(request).array();
        var socket = new Socket("127.0.0.1", 19092);
        var input = new DataInputStream(socket.getInputStream());
        long deadline = System.currentTimeMillis() + 300_000, served = 0;
        for (long sent; (sent = System.currentTimeMillis()) < deadline; ) {
            socket.getOutputStream().write(frame);
            var errors = AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header).errorCounts();
            long waited = System.currentTimeMillis() - sent;
            served += errors.getOrDefault(Errors.NONE, 0);
            if (errors.containsKey(Errors.REQUEST_TIMED_OUT)) {
                System.out.printf("REQUEST_TIMED_OUT in %d ms, after %d successful lookups%n", waited, served);
                System.exit(waited < 30_000 ? 0 : 1);
            }
        }
        throw new AssertionError(served + " lookups succeeded, and none timed out");
    }
}
JAVA

java -cp "lib/*" kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null 2>&1
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties >server.log 2>&1 &
java -cp "lib/*" Lookups.java
