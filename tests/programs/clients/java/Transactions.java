import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Calls the transactional API of Kafka's Java client and prints the result of each step.
 * Arguments: --bootstrap-server ADDRESS TOPIC. The topic must be empty and have two partitions.
 */
public final class Transactions {
    private interface Step {
        Object run() throws Exception;
    }

    private static String servers;
    private static String topic;
    private static Admin admin;

    private Transactions() { }

    public static void main(String[] args) throws Exception {
        servers = args[1];
        topic = args[2];
        try (Admin client = Admin.create(Map.of("bootstrap.servers", servers))) {
            admin = client;
            commitsAndAborts();
            fencing();
            offsets();
            hanging();
            badInput();
        }
    }

    private static void report(String label, Step step) {
        String result;
        try {
            result = String.valueOf(step.run());
        } catch (ExecutionException e) {
            result = e.getCause().getClass().getSimpleName();
        } catch (Exception e) {
            result = e.getClass().getSimpleName() + (e.getCause() == null ? "" : " because of " + e.getCause().getClass().getSimpleName());
        }
        System.out.println(label + ": " + result);
    }

    private static Object done(Runnable step) {
        step.run();
        return "done";
    }

    private static KafkaProducer<String, String> producer(String id, int timeoutMs) {
        return new KafkaProducer<>(Map.of("bootstrap.servers", servers, "transactional.id", topic + "-" + id, "transaction.timeout.ms", timeoutMs),
            new StringSerializer(), new StringSerializer());
    }

    private static Object send(KafkaProducer<String, String> producer, int partition, String value) throws Exception {
        return producer.send(new ProducerRecord<>(topic, partition, null, value)).get().offset();
    }

    /** Returns the records visible to a read_committed consumer, with their offsets. */
    private static List<String> readCommitted() {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "isolation.level", "read_committed");
        List<String> read = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            for (int partition = 0; partition < 2; ++partition) {
                TopicPartition tp = new TopicPartition(topic, partition);
                consumer.assign(List.of(tp));
                consumer.seekToBeginning(List.of(tp));
                long end = consumer.endOffsets(List.of(tp)).get(tp);
                for (int tries = 0; tries < 600 && consumer.position(tp) < end; ++tries) {
                    for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200))) {
                        read.add(r.partition() + "@" + r.offset() + "=" + r.value());
                    }
                }
                read.add("end " + end);
            }
        }
        return read;
    }

    private static Object describe(String name) throws Exception {
        String id = topic + "-" + name;
        for (int tries = 0; ; ++tries) {
            var found = admin.describeTransactions(List.of(id)).description(id).get();
            // The coordinator writes the markers after it has responded to EndTxn.
            if (found.state().toString().startsWith("Prepare") && tries < 2400) {
                Thread.sleep(50);
                continue;
            }
            return found.state() + " epoch " + found.producerEpoch() + " timeout " + found.transactionTimeoutMs() + " "
                + found.topicPartitions().stream().map(TopicPartition::toString).sorted().toList();
        }
    }

    private static void commitsAndAborts() throws Exception {
        try (var producer = producer("plain", 60_000)) {
            report("begin before init", () -> done(producer::beginTransaction));
            report("init", () -> done(producer::initTransactions));
            report("transaction state", () -> describe("plain"));
            for (String end : List.of("commit", "abort", "commit")) {
                producer.beginTransaction();
                report("send", () -> send(producer, 0, end));
                report("send", () -> send(producer, 1, end));
                report("transaction state", () -> describe("plain"));
                report(end, () -> done(end.equals("commit") ? producer::commitTransaction : producer::abortTransaction));
                report("transaction state", () -> describe("plain"));
            }
            producer.beginTransaction();
            report("commit an empty transaction", () -> done(producer::commitTransaction));
            producer.beginTransaction();
            report("abort an empty transaction", () -> done(producer::abortTransaction));
            report("transaction state", () -> describe("plain"));
        }
        report("committed records", Transactions::readCommitted);
    }

    private static void fencing() throws Exception {
        try (var old = producer("fenced", 60_000); var successor = producer("fenced", 60_000)) {
            old.initTransactions();
            old.beginTransaction();
            report("send", () -> send(old, 0, "old"));
            report("init by the new producer", () -> done(successor::initTransactions));
            report("send by the fenced producer", () -> send(old, 0, "old"));
            report("commit by the fenced producer", () -> done(old::commitTransaction));
            successor.beginTransaction();
            report("send by the new producer", () -> send(successor, 0, "new"));
            report("commit by the new producer", () -> done(successor::commitTransaction));
            successor.beginTransaction();
            report("send by the new producer", () -> send(successor, 0, "newer"));
            report("fence by an administrator", () -> admin.fenceProducers(List.of(topic + "-fenced")).all().get());
            report("commit by the new producer", () -> done(successor::commitTransaction));
        }
        report("committed records", Transactions::readCommitted);
    }

    @SuppressWarnings("removal")  // the only way to build the metadata of a member that has left
    private static void offsets() throws Exception {
        Map<TopicPartition, OffsetAndMetadata> offsets = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(3, "m"));
        ConsumerGroupMetadata group = new ConsumerGroupMetadata(topic + "-group");
        try (var producer = producer("offsets", 60_000)) {
            producer.initTransactions();
            producer.beginTransaction();
            report("send offsets", () -> done(() -> producer.sendOffsetsToTransaction(offsets, group)));
            report("abort", () -> done(producer::abortTransaction));
            report("committed offsets", () -> admin.listConsumerGroupOffsets(group.groupId()).partitionsToOffsetAndMetadata().get());
            producer.beginTransaction();
            report("send offsets", () -> done(() -> producer.sendOffsetsToTransaction(offsets, group)));
            report("commit", () -> done(producer::commitTransaction));
            report("transaction state", () -> describe("offsets"));
            report("committed offsets", () -> admin.listConsumerGroupOffsets(group.groupId()).partitionsToOffsetAndMetadata().get());
            producer.beginTransaction();
            ConsumerGroupMetadata member = new ConsumerGroupMetadata(group.groupId(), 7, "nobody", java.util.Optional.empty());
            report("send offsets for an unknown member", () -> done(() -> producer.sendOffsetsToTransaction(offsets, member)));
            report("commit", () -> done(producer::commitTransaction));
            report("abort", () -> done(producer::abortTransaction));
        }
    }

    /** Aborts a hanging transaction in one partition through the admin API (KIP-664). */
    private static void hanging() throws Exception {
        TopicPartition partition = new TopicPartition(topic, 1);
        try (var producer = producer("hanging", 60_000)) {
            producer.initTransactions();
            producer.beginTransaction();
            report("send", () -> send(producer, 1, "hanging"));
            for (ProducerState state : admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers()) {
                if (state.currentTransactionStartOffset().isEmpty()) continue;
                report("abort by an administrator", () -> admin.abortTransaction(new AbortTransactionSpec(partition, state.producerId(),
                    (short) state.producerEpoch(), state.coordinatorEpoch().orElse(0))).all().get());
            }
            report("committed records", Transactions::readCommitted);
            report("abort", () -> done(producer::abortTransaction));
        }
        report("committed records", Transactions::readCommitted);
    }

    private static void badInput() {
        report("a timeout above the limit", () -> {
            try (var producer = producer("patient", 900_001)) {
                return done(producer::initTransactions);
            }
        });
        report("an unknown transactional id", () -> describe("unknown"));
        Map<String, String> states = new HashMap<>();
        report("all transactions", () -> {
            for (var t : admin.listTransactions().all().get()) {
                if (t.transactionalId().startsWith(topic + "-")) states.put(t.transactionalId(), t.state().toString());
            }
            return new java.util.TreeMap<>(states);
        });
    }
}
