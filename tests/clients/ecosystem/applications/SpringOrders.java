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
 * Takes orders with Spring Kafka. A "late" one fails once, a "never" one always: it ends in the dead-letter topic.
 * Arguments are properties of Spring, such as --spring.kafka.bootstrap-servers=127.0.0.1:9092.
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
    public void take(String order, @Header(KafkaHeaders.RECEIVED_TOPIC) String topic) {
        if (order.startsWith("never") || order.startsWith("late") && topic.equals("orders")) {
            throw new IllegalStateException("cannot deliver " + order);
        }
        kafka.send("taken", order);
    }

    @DltHandler
    public void giveUp(String order, @Header(KafkaHeaders.EXCEPTION_MESSAGE) String reason) {
        kafka.send("given-up", order + ": " + reason);
    }

    public static void main(String[] args) {
        SpringApplication application = new SpringApplication(SpringOrders.class);
        application.setDefaultProperties(Map.of("spring.kafka.consumer.auto-offset-reset", "earliest"));
        application.run(args);
    }
}
