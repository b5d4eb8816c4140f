import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ShareKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultShareConsumerFactory;

/**
 * Works on jobs in a share group with Spring Kafka. Each takes 100 ms, and prints "done JOB". Arguments are consumer
 * properties, such as bootstrap.servers=127.0.0.1:9092.
 */
@SpringBootConfiguration
@EnableAutoConfiguration
public class SpringJobs {
    @Bean
    static ShareKafkaListenerContainerFactory<String, String> shareListeners(ApplicationArguments arguments) {
        Map<String, Object> properties = new HashMap<>(
                Map.of("key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
        for (String argument : arguments.getNonOptionArgs()) {
            String[] property = argument.split("=", 2);
            properties.put(property[0], property[1]);
        }
        return new ShareKafkaListenerContainerFactory<>(new DefaultShareConsumerFactory<>(properties));
    }

    @KafkaListener(groupId = "workers", topics = "jobs", containerFactory = "shareListeners")
    public void work(ConsumerRecord<String, String> job) throws InterruptedException {
        Thread.sleep(100);
        System.out.println("done " + job.value());
    }

    public static void main(String[] args) {
        SpringApplication.run(SpringJobs.class, args);
    }
}
