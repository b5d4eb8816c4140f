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
 * Java clients that write to a topic and read it, each in a thread, while a test disturbs the cluster.
 * tests/programs/clients/README.md describes the options, the commands on standard input, and the lines that report what the
 * clients see.
 */
public final class Traffic {
    private static final int RECORDS_IN_TRANSACTION = 8;
    private static volatile boolean writing = true;
    private static volatile boolean reading = true;

    private final String name;
    private final String topic;
    private final int partitions;
    private final int pauseMs;
    private final JsonNode options;
    private final Map<String, Object> settings = new HashMap<>();
    private final Random random = new Random();
    private final int[] numbers;

    private Traffic(JsonNode common, JsonNode options) {
        this.options = options;
        name = options.get("name").asText();
        topic = common.get("topic").asText();
        partitions = common.get("partitions").asInt();
        pauseMs = common.get("pause_ms").asInt();
        numbers = new int[partitions];
        // A frozen broker keeps its connections, so only these timeouts send a client to the next one.
        settings.putAll(Map.of("bootstrap.servers", common.get("bootstrap").asText(), "client.id", name,
            "request.timeout.ms", 5000, "reconnect.backoff.max.ms", 200, "retry.backoff.ms", 50,
            "retry.backoff.max.ms", 200));
        options.path("settings").fields().forEachRemaining(e -> settings.put(e.getKey(), e.getValue().asText()));
    }

    public static void main(String[] args) throws Exception {
        JsonNode common = new ObjectMapper().readTree(args[0]);
        List<Thread> writers = new ArrayList<>();
        List<Thread> readers = new ArrayList<>();
        for (JsonNode options : common.get("clients")) {
            Traffic client = new Traffic(common, options);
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
                case "copier" -> copy();
                default -> throw new IllegalArgumentException(kind);
            }
        } catch (Throwable t) {
            say("failed", t.toString().replace('\n', ' '));
        }
    }

    private void say(String event, Object... details) {
        StringBuilder line = new StringBuilder();
        line.append(System.nanoTime() / 1_000_000).append(' ').append(name).append(' ').append(event);
        for (Object detail : details) line.append(' ').append(detail);
        System.out.println(line);
    }

    // ---- writers

    private KafkaProducer<String, String> producer() {
        Map<String, Object> all = new HashMap<>(Map.of("acks", "all", "enable.idempotence", true, "linger.ms", 5,
            "delivery.timeout.ms", 600_000, "max.block.ms", 120_000));
        all.putAll(settings);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    private record Sent(int partition, int number) { }

    private Sent next() {
        int partition = random.nextInt(partitions);
        return new Sent(partition, numbers[partition]++);
    }

    private ProducerRecord<String, String> recordOf(Sent sent) {
        String value = name + ":" + sent.number + ":" + "x".repeat(random.nextInt(200));
        return new ProducerRecord<>(topic, sent.partition, null, value);
    }

    private void produce() throws InterruptedException {
        try (var producer = producer()) {
            while (writing) {
                Sent sent = next();
                producer.send(recordOf(sent), (metadata, error) -> {
                    if (error == null) say("acknowledged", sent.partition, sent.number, metadata.offset());
                    else say("failed", "record", sent.number, "of partition", sent.partition, error);
                });
                Thread.sleep(pauseMs);
            }
        }
    }

    /** Commits most transactions and aborts every fifth. After a fatal error, a new producer takes over. */
    private void transact() throws Exception {
        settings.put("transactional.id", name);
        while (writing) {
            try (var producer = producer()) {
                retried(producer::initTransactions);
                try {
                    for (int round = 1; writing; ++round) runTransaction(producer, round % 5 != 0);
                } catch (KafkaException e) {
                    say("replaced", e.toString().replace('\n', ' '));
                    // Aborts what is still open, even if this client is about to end.
                    try (var successor = producer()) {
                        retried(successor::initTransactions);
                    }
                }
            }
        }
    }

    private void runTransaction(KafkaProducer<String, String> producer, boolean commits) throws Exception {
        Map<Sent, Future<RecordMetadata>> all = new HashMap<>();
        boolean committed = false;
        try {
            producer.beginTransaction();
            for (int i = 0; i < RECORDS_IN_TRANSACTION; ++i) {
                Sent sent = next();
                all.put(sent, producer.send(recordOf(sent)));
                Thread.sleep(pauseMs);
            }
            if (commits) {
                retried(producer::commitTransaction);
                committed = true;
            }
        } catch (KafkaException e) {
            say("retries", e);
        }
        for (var e : all.entrySet()) {
            Sent sent = e.getKey();
            if (committed) say("acknowledged", sent.partition, sent.number, e.getValue().get().offset());
            else say("aborted", sent.partition, sent.number);
        }
        if (!committed) retried(producer::abortTransaction);  // fails if the error was fatal
    }

    private static void retried(Runnable step) {
        while (true) {
            try {
                step.run();
                return;
            } catch (TimeoutException e) {
                // The step is still under way; another call waits for it.
            }
        }
    }

    // ---- readers

    private KafkaConsumer<String, String> consumer() {
        Map<String, Object> all = new HashMap<>(Map.of("isolation.level", "read_committed", "enable.auto.commit", false,
            "fetch.max.wait.ms", 200));
        all.putAll(settings);
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    private void sayRecords(String event, ConsumerRecords<String, String> records) {
        for (ConsumerRecord<String, String> r : records) {
            String[] content = r.value().split(":", 3);
            say(event, r.partition(), r.offset(), content[0], content[1]);
        }
    }

    /** Reads every partition from its start. An offset that the log does not have is an error. */
    private void read() {
        settings.put("auto.offset.reset", "none");
        try (var consumer = consumer()) {
            List<TopicPartition> all = new ArrayList<>();
            for (int p = 0; p < partitions; ++p) all.add(new TopicPartition(topic, p));
            consumer.assign(all);
            all.forEach(p -> consumer.seek(p, 0));
            while (reading) sayRecords("read", consumer.poll(Duration.ofMillis(200)));
        }
    }

    private void joinGroup(KafkaConsumer<String, String> consumer) {
        consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> added) {
                added.forEach(p -> say("assigned", p.partition()));
            }

            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> revoked) { }
        });
    }

    private void setGroup() {
        settings.putAll(Map.of("group.id", options.get("group").asText(), "auto.offset.reset", "earliest",
            "session.timeout.ms", 6000, "heartbeat.interval.ms", 500, "default.api.timeout.ms", 10_000));
    }

    private void readAsMember() {
        setGroup();
        try (var consumer = consumer()) {
            joinGroup(consumer);
            while (reading) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) continue;
                sayRecords("processed", records);
                Map<TopicPartition, OffsetAndMetadata> offsets = endsOf(records);
                try {
                    consumer.commitSync(offsets);
                    offsets.forEach((p, o) -> say("committed", p.partition(), o.offset()));
                } catch (CommitFailedException | RebalanceInProgressException | TimeoutException e) {
                    // The next owner reads these records again.
                }
            }
        }
    }

    private static Map<TopicPartition, OffsetAndMetadata> endsOf(ConsumerRecords<String, String> records) {
        Map<TopicPartition, OffsetAndMetadata> ends = new HashMap<>();
        for (var r : records) {
            ends.put(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1));
        }
        return ends;
    }

    /** Copies the topic to another one exactly once: records and offsets are committed in the same transaction. */
    private void copy() {
        setGroup();
        settings.put("transactional.id", name);
        while (reading) {
            try (var consumer = consumer(); var producer = producer()) {
                retried(producer::initTransactions);
                joinGroup(consumer);
                while (reading) {
                    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                    if (records.isEmpty()) continue;
                    producer.beginTransaction();
                    for (var r : records) {
                        producer.send(new ProducerRecord<>(options.get("to").asText(), r.partition(), null, r.value()));
                    }
                    producer.sendOffsetsToTransaction(endsOf(records), consumer.groupMetadata());
                    retried(producer::commitTransaction);
                    for (var r : records) say("copied", r.partition(), r.offset());
                }
            } catch (KafkaException e) {
                say("retries", e);  // with new clients, from the last committed offsets
            }
        }
    }
}
