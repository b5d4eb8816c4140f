#!/usr/bin/env bash
# Expected: after a graceful leader change of a __transaction_state partition, a transactional producer gets
# NOT_COORDINATOR, finds the new coordinator, and continues.
#
# Observed with Apache Kafka 4.4.0 and transaction.version 2: the producer can get a fatal error. A broker becomes a
# follower before it resigns as the coordinator, and in that window it responds from stale state. The partition leaders
# start the producer's next transaction on the new coordinator (KIP-890), while the producer sends EndTxn to the old
# coordinator, which has no ongoing transaction and returns INVALID_TXN_STATE. The transaction stays open and blocks
# read_committed consumers. If the old coordinator was still writing the previous transaction's markers, it returns
# PRODUCER_FENCED instead; this script does not reproduce that case.
#
# In the broker logs, the window was usually under 70 ms, but 150 to 190 ms the first time after startup. To reproduce
# the failure reliably, this script suspends the old coordinator in that window with a breakpoint.
#
# Requires a JDK and Maven. Uses ports 19092 to 19095 on 127.0.0.1. Fails if Kafka behaves differently.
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
configure() { # ID ROLES LISTENERS
  cat >"$1.properties" <<TEXT
node.id=$1
process.roles=$2
listeners=$3
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.voters=1@127.0.0.1:19093
log.dirs=$folder/data-$1
transaction.state.log.num.partitions=1
TEXT
}
configure 1 broker,controller PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
configure 2 broker PLAINTEXT://127.0.0.1:19094
cat >Move.java <<'JAVA'
import com.sun.jdi.Bootstrap;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.request.EventRequest;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.serialization.StringSerializer;

class Move {
    static VirtualMachine holdBeforeResignation() throws Exception {
        var connector = Bootstrap.virtualMachineManager().attachingConnectors().stream()
            .filter(c -> c.name().endsWith("SocketAttach")).findFirst().orElseThrow();
        var arguments = connector.defaultArguments();
        arguments.get("hostname").setValue("127.0.0.1");
        arguments.get("port").setValue("19095");
        var broker = connector.attach(arguments);
        var coordinator = broker.classesByName("kafka.coordinator.transaction.TransactionCoordinator").get(0);
        var breakpoint = broker.eventRequestManager().createBreakpointRequest(coordinator.methodsByName("onResignation").get(0).location());
        breakpoint.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
        breakpoint.enable();
        return broker;
    }

    static void pay(KafkaProducer<String, String> producer) throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("payments", "paid")).get();
        producer.commitTransaction();
    }

    public static void main(String[] args) throws Exception {
        var state = new TopicPartition("__transaction_state", 0);
        var admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092"));
        while (admin.describeCluster().nodes().get().size() < 2) Thread.sleep(200);
        admin.createTopics(List.of(new NewTopic(state.topic(), Map.of(0, List.of(2, 1))), new NewTopic("payments", Map.of(0, List.of(1))))).all().get();
        var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", "127.0.0.1:19092", "transactional.id", "payer"),
            new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        pay(producer);
        Thread.sleep(2000); // wait for the transaction markers

        var broker = holdBeforeResignation();
        admin.alterPartitionReassignments(Map.of(state, Optional.of(new NewPartitionReassignment(List.of(1, 2))))).all().get();
        admin.electLeaders(ElectionType.PREFERRED, Set.of(state)).all().get();
        broker.eventQueue().remove();
        boolean isAsSeen = false;
        try {
            pay(producer);
        } catch (InvalidTxnStateException e) {
            broker.dispose();
            var left = admin.describeTransactions(List.of("payer")).description("payer").get();
            System.out.println("the commit failed: " + e + "\nat broker " + left.coordinatorId() + ", the transaction is " + left.state());
            isAsSeen = left.state().toString().equals("Ongoing");
        }
        System.out.println(isAsSeen ? "as described" : "Kafka behaves differently now");
        System.exit(isAsSeen ? 0 : 1);
    }
}
JAVA
kafka=(java -Xmx400m -cp "lib/*:.")
cluster_id=$("${kafka[@]}" kafka.tools.StorageTool random-uuid 2>/dev/null)
for id in 1 2; do "${kafka[@]}" kafka.tools.StorageTool format --cluster-id="$cluster_id" -c $id.properties &>/dev/null; done
"${kafka[@]}" kafka.Kafka 1.properties &>1.log &
"${kafka[@]}" -agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:19095 kafka.Kafka 2.properties &>2.log &
timeout 180 "${kafka[@]}" Move.java 2>/dev/null
