#!/usr/bin/env bash
# Expected: if a streams group member (KIP-1071) retries a heartbeat after a lost response, the response to the retry also
# contains the member's task assignment.
#
# Observed with Apache Kafka 4.4.0: the response contains only the new member epoch. The coordinator considers the tasks
# assigned, but the member never receives them, so their partitions are not consumed until the group rebalances.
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
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
offsets.topic.replication.factor=1
TEXT
cat >Member.java <<'JAVA'
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.FindCoordinatorResponseData;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData;
import org.apache.kafka.common.message.StreamsGroupHeartbeatResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;

class Member {
    static DataOutputStream out;
    static DataInputStream in;

    static <T extends ApiMessage> T ask(ApiMessage request, short version, T response) throws Exception {
        var header = new RequestHeaderData().setRequestApiKey(request.apiKey()).setRequestApiVersion(version).setClientId("");
        var first = MessageUtil.toByteBufferAccessor(header, (short) 2).buffer();
        var second = MessageUtil.toByteBufferAccessor(request, version).buffer();
        out.writeInt(first.remaining() + second.remaining());
        out.write(first.array(), 0, first.remaining());
        out.write(second.array(), 0, second.remaining());
        var answer = new byte[in.readInt()];
        in.readFully(answer);
        response.read(new ByteBufferAccessor(ByteBuffer.wrap(answer, 5, answer.length - 5)), version);
        return response;
    }

    static StreamsGroupHeartbeatResponseData beat(int epoch) throws Exception {
        var request = new StreamsGroupHeartbeatRequestData().setGroupId("counting").setMemberId("one").setMemberEpoch(epoch);
        request.setActiveTasks(List.of()).setStandbyTasks(List.of()).setWarmupTasks(List.of()); // no tasks assigned yet
        if (epoch == 0) {
            request.setRebalanceTimeoutMs(60_000).setProcessId("process").setClientTags(List.of())
                .setTopology(new StreamsGroupHeartbeatRequestData.Topology().setSubtopologies(List.of(
                    new StreamsGroupHeartbeatRequestData.Subtopology().setSubtopologyId("0").setSourceTopics(List.of("lines")))));
        }
        return ask(request, (short) 0, new StreamsGroupHeartbeatResponseData());
    }

    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092"))) {
            admin.createTopics(List.of(new NewTopic("lines", 3, (short) 1))).all().get();
        }
        var socket = new Socket("127.0.0.1", 19092);
        out = new DataOutputStream(socket.getOutputStream());
        in = new DataInputStream(socket.getInputStream());
        ask(new FindCoordinatorRequestData().setCoordinatorKeys(List.of("counting")), (short) 6, new FindCoordinatorResponseData());
        int epoch = 0;
        while (true) {
            var answer = beat(epoch);
            if (answer.activeTasks() != null && !answer.activeTasks().isEmpty()) {
                System.out.println("lost response: epoch " + answer.memberEpoch() + ", tasks " + answer.activeTasks());
                break;
            }
            if (answer.errorCode() == 0) epoch = answer.memberEpoch();
            Thread.sleep(500);
        }
        var again = beat(epoch);
        System.out.println("repeated: epoch " + again.memberEpoch() + ", tasks " + again.activeTasks());
        var next = beat(again.memberEpoch());
        System.out.println("the next one: epoch " + next.memberEpoch() + ", tasks " + next.activeTasks());
        boolean isAsSeen = again.errorCode() == 0 && again.activeTasks() == null && next.activeTasks() == null;
        System.out.println(isAsSeen ? "as described" : "Kafka behaves differently now");
        System.exit(isAsSeen ? 0 : 1);
    }
}
JAVA
kafka() { java -Xmx400m -cp "lib/*:." "$@" 2>/dev/null; }
kafka kafka.tools.StorageTool format --standalone -t "$(kafka kafka.tools.StorageTool random-uuid)" -c server.properties >/dev/null
kafka kafka.Kafka server.properties >server.log &
until (: </dev/tcp/127.0.0.1/19092) 2>/dev/null; do sleep 0.5; done
kafka Member.java
