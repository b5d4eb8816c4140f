import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A share group member. The first word of each value selects how the record is handled: `accept`, `reject`,
 * `release` (always), `retry` (release once, then accept), `hold` (hold it until killed), `crash` (the first member
 * to receive it crashes). Prints each delivery as `DELIVERY_COUNT VALUE`. Exits after an idle timeout of two minutes,
 * or one second once standard input is closed.
 */
public final class ShareWorker {
    private static volatile long maxIdleMs = 120_000;

    private static void awaitEndOfInput() {
        new Scanner(System.in).forEachRemaining(unused -> {});
        maxIdleMs = 1000;
    }

    public static void main(String[] args) throws Exception {
        JsonNode options = new ObjectMapper().readTree(args[0]);
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", options.get("bootstrap").asText(),
            "group.id", options.get("group").asText(), "share.acknowledgement.mode", "explicit"));
        options.path("settings").fields().forEachRemaining(e -> settings.put(e.getKey(), e.getValue().asText()));
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(options.get("topic").asText()));
            Thread input = new Thread(ShareWorker::awaitEndOfInput);
            input.setDaemon(true);
            input.start();
            long idleSince = System.nanoTime();
            while (System.nanoTime() - idleSince < maxIdleMs * 1_000_000) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
                    idleSince = System.nanoTime();
                    int delivery = record.deliveryCount().orElse((short) 0);
                    System.out.println(delivery + " " + record.value());
                    switch (record.value().split(" ")[0]) {
                        case "accept" -> consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                        case "reject" -> consumer.acknowledge(record, AcknowledgeType.REJECT);
                        case "release" -> consumer.acknowledge(record, AcknowledgeType.RELEASE);
                        case "retry" -> consumer.acknowledge(record, delivery == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                        case "hold" -> Thread.sleep(Long.MAX_VALUE);
                        default -> {
                            if (delivery == 1) {
                                System.out.flush();
                                Runtime.getRuntime().halt(1);
                            }
                            consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                        }
                    }
                }
                consumer.commitSync();
            }
        }
    }
}
