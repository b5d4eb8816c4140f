import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Java clients, one per thread, that produce to and consume from a topic while a test injects faults.
 * tests/programs/clients/README.md describes the options, the commands on standard input, and the output events.
 */
public final class Traffic {
    private static final int RECORDS_PER_TRANSACTION = 8;
    private static volatile boolean writing = true;
    private static volatile boolean reading = true;

    private final String name;
    private final String topic;
    private final int intervalMs;
    private final JsonNode options;
    private final Map<String, Object> settings = new HashMap<>();
    private final Random random = new Random();
    private int nextNumber;

    private Traffic(JsonNode options) {
        this.options = options;
        name = options.get("name").asText();
        topic = options.get("topic").asText();
        intervalMs = options.get("pause_ms").asInt();
        // A frozen broker keeps its connections open, so only these timeouts make a client fail over.
        settings.putAll(Map.of("bootstrap.servers", options.get("bootstrap").asText(), "client.id", name,
            "request.timeout.ms", 5000, "reconnect.backoff.max.ms", 200, "retry.backoff.ms", 50,
            "retry.backoff.max.ms", 200));
        options.path("settings").fields().forEachRemaining(e -> settings.put(e.getKey(), e.getValue().asText()));
    }

    public static void main(String[] args) throws Exception {
        List<Thread> writers = new ArrayList<>();
        List<Thread> readers = new ArrayList<>();
        for (JsonNode options : new ObjectMapper().readTree(args[0])) {
            Traffic client = new Traffic(options);
            String kind = options.get("kind").asText();
            Thread thread = new Thread(() -> client.run(kind));
            (kind.equals("producer") || kind.equals("transactions") ? writers : readers).add(thread);
            thread.start();
        }
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        if (commands.readLine() != null) {
            writing = false;
            for (Thread t : writers) t.join();
            System.out.println("written");
            commands.readLine();
        }
        writing = false;
        reading = false;
        for (Thread t : writers) t.join();
        for (Thread t : readers) t.join();
    }

    private void run(String kind) {
        try {
            switch (kind) {
                case "producer" -> produce();
                case "transactions" -> transact();
                case "reader" -> read();
                case "member" -> readAsMember();
                case "worker" -> work();
                case "copier" -> copy();
                default -> throw new IllegalArgumentException(kind);
            }
        } catch (Throwable t) {
            emit("failed", t.toString().replace('\n', ' '));
        }
    }

    private static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }

    private void emit(String event, Object... details) {
        StringBuilder line = new StringBuilder();
        line.append(nowMs()).append(' ').append(name).append(' ').append(event);
        for (Object detail : details) line.append(' ').append(detail);
        System.out.println(line);
    }

    // ---- producers

    private KafkaProducer<String, String> producer() {
        Map<String, Object> all = new HashMap<>(Map.of("acks", "all", "enable.idempotence", true, "linger.ms", 5,
            "delivery.timeout.ms", 600_000, "max.block.ms", 120_000));
        all.putAll(settings);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    private record RecordId(int partition, int number, long sentMs) { }

    private RecordId next(KafkaProducer<String, String> producer) {
        // In turns: by chance, a slow writer would leave out a partition for so long that it looks like an outage.
        return new RecordId(nextNumber % producer.partitionsFor(topic).size(), nextNumber++, nowMs());
    }

    private ProducerRecord<String, String> recordOf(RecordId id) {
        String value = name + ":" + id.number + ":" + "x".repeat(random.nextInt(200));
        return new ProducerRecord<>(topic, id.partition, null, value);
    }

    private void produce() throws InterruptedException {
        try (var producer = producer()) {
            while (writing) {
                RecordId id = next(producer);
                producer.send(recordOf(id), (metadata, error) -> {
                    if (error == null) emit("acknowledged", id.partition, id.number, metadata.offset(), id.sentMs);
                    else emit("failed", "record", id.number, "of partition", id.partition, error);
                });
                Thread.sleep(intervalMs);
            }
        }
    }

    /** Commits most transactions and aborts every fifth. After a fatal error, a new producer takes over. */
    private void transact() throws Exception {
        settings.put("transactional.id", name);
        while (writing) {
            try (var producer = producer()) {
                retryOnTimeout(producer::initTransactions);
                try {
                    for (int round = 1; writing; ++round) runTransaction(producer, round % 5 != 0);
                } catch (KafkaException e) {
                    emit("replaced", e.toString().replace('\n', ' '));
                    // initTransactions() aborts any open transaction; needed even if this client is about to exit.
                    try (var successor = producer()) {
                        retryOnTimeout(successor::initTransactions);
                    }
                }
            }
        }
    }

    private void runTransaction(KafkaProducer<String, String> producer, boolean shouldCommit) throws Exception {
        Map<RecordId, Future<RecordMetadata>> all = new HashMap<>();
        try {
            producer.beginTransaction();
            int first = nextNumber;
            for (int i = 0; i < RECORDS_PER_TRANSACTION; ++i) {
                RecordId id = next(producer);
                emit("added", id.partition, id.number, first);
                if (!shouldCommit) emit("aborted", id.partition, id.number);
                all.put(id, producer.send(recordOf(id)));
                Thread.sleep(intervalMs);
            }
            if (shouldCommit) {
                producer.flush();  // findings/kafka-commit-overtakes-a-send.sh
                retryOnTimeout(producer::commitTransaction);
                for (RecordId id : all.keySet()) {
                    emit("acknowledged", id.partition, id.number, all.get(id).get().offset(), id.sentMs);
                }
                return;
            }
        } catch (KafkaException e) {
            emit("retries", e);
        }
        retryOnTimeout(producer::abortTransaction);  // if the error was fatal, this fails and the outcome is unknown
        if (shouldCommit) all.keySet().forEach(id -> emit("aborted", id.partition, id.number));
    }

    private static void retryOnTimeout(Runnable step) {
        while (true) {
            try {
                step.run();
                return;
            } catch (TimeoutException e) {
                // The operation is still in progress; calling it again resumes waiting.
            }
        }
    }

    // ---- consumers

    private KafkaConsumer<String, String> consumer() {
        Map<String, Object> all = new HashMap<>(Map.of("isolation.level", "read_committed", "enable.auto.commit", false,
            "fetch.max.wait.ms", 200));
        all.putAll(settings);
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    private void emitRecords(String event, ConsumerRecords<String, String> records) {
        for (ConsumerRecord<String, String> r : records) {
            String[] content = r.value().split(":", 3);
            emit(event, r.partition(), r.offset(), content[0], content[1]);
        }
    }

    /** Consumes every partition from the beginning. An out-of-range offset is an error. */
    private void read() {
        settings.put("auto.offset.reset", "none");
        try (var consumer = consumer()) {
            List<TopicPartition> all = new ArrayList<>();
            for (int p = 0; p < options.get("partitions").asInt(); ++p) all.add(new TopicPartition(topic, p));
            consumer.assign(all);
            all.forEach(p -> consumer.seek(p, 0));
            while (reading) emitRecords("read", consumer.poll(Duration.ofMillis(200)));
        }
    }

    private void joinGroup(KafkaConsumer<String, String> consumer) {
        consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> added) {
                added.forEach(p -> emit("assigned", p.partition()));
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> revoked) { }
        });
    }

    private void configureGroup() {
        settings.putAll(Map.of("group.id", options.get("group").asText(), "auto.offset.reset", "earliest",
            "default.api.timeout.ms", 10_000));
        if (!"consumer".equals(settings.get("group.protocol"))) {  // with KIP-848, the timeouts are broker configs
            settings.putIfAbsent("session.timeout.ms", 6000);
            settings.putIfAbsent("heartbeat.interval.ms", 500);
        }
    }

    private void readAsMember() {
        configureGroup();
        try (var consumer = consumer()) {
            joinGroup(consumer);
            while (reading) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) continue;
                emitRecords("processed", records);
                Map<TopicPartition, OffsetAndMetadata> offsets = nextOffsets(records);
                try {
                    consumer.commitSync(offsets);
                    offsets.forEach((p, o) -> emit("committed", p.partition(), o.offset()));
                } catch (CommitFailedException | RebalanceInProgressException | TimeoutException e) {
                    // The next owner reads these records again.
                }
            }
        }
    }

    private static Map<TopicPartition, OffsetAndMetadata> nextOffsets(ConsumerRecords<String, String> records) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (var r : records) {
            offsets.put(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1));
        }
        return offsets;
    }

    private void work() {
        settings.put("group.id", options.get("group").asText());
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (reading) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) continue;
                emitRecords("processed", records);
                try {
                    consumer.commitSync(Duration.ofSeconds(10)).forEach((partition, error) -> {
                        if (error.isPresent()) emit("retries", error.get());
                        else records.records(partition.topicPartition()).forEach(r -> emit("accepted", r.partition(), r.offset()));
                    });
                } catch (TimeoutException error) {  // a timeout may be thrown, or returned for each partition
                    emit("retries", error);
                }
            }
        }
    }

    /** Copies the topic to another one exactly once: records and offsets are committed in the same transaction. */
    private void copy() {
        configureGroup();
        settings.put("transactional.id", name);
        while (reading) {
            try (var consumer = consumer(); var producer = producer()) {
                retryOnTimeout(producer::initTransactions);
                joinGroup(consumer);
                while (reading) {
                    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                    if (records.isEmpty()) continue;
                    producer.beginTransaction();
                    for (var r : records) {
                        producer.send(new ProducerRecord<>(options.get("to").asText(), r.partition(), null, r.value()));
                    }
                    producer.sendOffsetsToTransaction(nextOffsets(records), consumer.groupMetadata());
                    retryOnTimeout(producer::commitTransaction);
                    for (var r : records) emit("copied", r.partition(), r.offset());
                }
            } catch (KafkaException e) {
                emit("retries", e);  // with new clients, from the last committed offsets
            }
        }
    }
}
