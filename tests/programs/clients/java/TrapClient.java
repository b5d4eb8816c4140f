import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs the commands `send` and `follow` with Apache's Java client and its default settings: see ../traps/README.md. */
public final class TrapClient {
    private static final Map<JsonNode, KafkaProducer<String, String>> PRODUCERS = new HashMap<>();

    public static void main(String[] args) throws Exception {
        ObjectMapper mapper = new ObjectMapper();
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            JsonNode command = mapper.readTree(input.nextLine()), settings = command.get("settings");
            String value = command.get("value").asText();
            Map<String, Object> response;
            try {
                response = Map.of("values", command.get("verb").asText().equals("send") ? send(settings, value) : follow(settings, value));
            } catch (Exception error) {
                response = Map.of("error", error.toString());
            }
            System.out.println(mapper.writeValueAsString(response));
        }
    }

    private static List<String> send(JsonNode settings, String value) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", settings.get("bootstrap").asText());
        PRODUCERS.computeIfAbsent(settings, unused -> new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()))
            .send(new ProducerRecord<>(settings.get("topic").asText(), value)).get();
        return List.of();
    }

    private static List<String> follow(JsonNode settings, String last) throws Exception {
        String topic = settings.get("topic").asText();
        Map<String, Object> config = Map.of("bootstrap.servers", settings.get("bootstrap").asText(), "group.id", topic,
            "group.protocol", settings.path("protocol").asText("classic"));
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
             var journal = new PrintStream(new FileOutputStream(settings.path("journal").asText("/dev/null"), true))) {
            consumer.subscribe(List.of(topic));
            while (!values.contains(last)) {
                try {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        journal.print(record.value() + "\n");
                        values.add(record.value());
                    }
                } catch (KafkaException error) {
                    System.err.println("poll failed: " + error);
                }
            }
        }
        return values;
    }
}
