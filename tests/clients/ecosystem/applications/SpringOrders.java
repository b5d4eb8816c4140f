import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.support.KafkaHeaders;
import org.springframework.messaging.handler.annotation.Header;

/**
 * Processes orders with Spring Kafka. A "late" order fails once; a "never" order always fails and is dead-lettered.
 * Arguments are Spring properties, such as --spring.kafka.bootstrap-servers=127.0.0.1:9092.
 */
@SpringBootConfiguration
@EnableAutoConfiguration
public class SpringOrders {
    private final KafkaTemplate<String, String> kafka;

    SpringOrders(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 200, multiplier = 2))
    @KafkaListener(id = "shop", topics = "orders")
    public void process(String order, @Header(KafkaHeaders.RECEIVED_TOPIC) String topic) {
        if (order.startsWith("never") || order.startsWith("late") && topic.equals("orders")) {
            throw new IllegalStateException("cannot deliver " + order);
        }
        kafka.send("taken", order);
    }

    @DltHandler
    public void onDeadLetter(String order, @Header(KafkaHeaders.EXCEPTION_MESSAGE) String reason) {
        kafka.send("given-up", order + ": " + reason);
    }

    public static void main(String[] args) {
        SpringApplication application = new SpringApplication(SpringOrders.class);
        application.setDefaultProperties(Map.of("spring.kafka.consumer.auto-offset-reset", "earliest"));
        application.run(args);
    }
}
