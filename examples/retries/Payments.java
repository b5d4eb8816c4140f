import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Processes the payments in a topic. A failed payment goes to TOPIC.retry or TOPIC.dead without blocking later ones.
 *
 * <p>usage: Payments KAFKA TOPIC
 */
class Payments {
  static final int MAX_ATTEMPTS = 3;

  /** Placeholder for your business logic. IllegalArgumentException is not retriable. */
  static void pay(byte[] customer, byte[] value, int attempt) {
    var payment = Pattern.compile("\\{\"id\":(\\d+),\"fails\":(\\d+)}").matcher(new String(value, UTF_8));
    if (!payment.matches()) throw new IllegalArgumentException("not a payment");
    if (attempt <= Integer.parseInt(payment.group(2))) throw new IllegalStateException("the bank is not responding");
    System.out.println(new String(customer, UTF_8) + " " + payment.group(1));
  }

  public static void main(String[] args) throws Exception {
    var topic = args[1];
    var producer = new KafkaProducer<>(Map.of("bootstrap.servers", args[0]),
        new ByteArraySerializer(), new ByteArraySerializer());
    var consumer = new KafkaConsumer<>(Map.of(
        "bootstrap.servers", args[0],
        "group.id", topic,
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false, // commit only once a payment is processed or forwarded
        "max.poll.records", 1), // so that a batch of slow payments cannot exceed max.poll.interval.ms
        new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.subscribe(List.of(topic));
    var stopping = stopOnSigterm();
    while (stopping.getCount() > 0) {
      for (var record : consumer.poll(Duration.ofMillis(500))) {
        var headers = record.headers();
        if (headers.lastHeader("failed-topic") == null) { // otherwise this is a retry
          set(headers, "failed-topic", topic);
          set(headers, "failed-partition", record.partition());
          set(headers, "failed-offset", record.offset());
        }
        var previous = headers.lastHeader("failed-attempts");
        var attempt = previous == null ? 1 : Integer.parseInt(new String(previous.value(), UTF_8)) + 1;
        try {
          pay(record.key(), record.value(), attempt);
        } catch (RuntimeException error) {
          var giveUp = error instanceof IllegalArgumentException || attempt == MAX_ATTEMPTS;
          set(headers, "failed-attempts", attempt);
          set(headers, "failed-error", error.getMessage());
          var target = topic + (giveUp ? ".dead" : ".retry");
          producer.send(new ProducerRecord<>(target, null, record.key(), record.value(), headers)).get();
        }
        consumer.commitSync();
      }
    }
    consumer.close();
    producer.close();
  }

  static void set(Headers headers, String name, Object value) {
    headers.remove(name).add(name, String.valueOf(value).getBytes(UTF_8));
  }

  static CountDownLatch stopOnSigterm() {
    var stopping = new CountDownLatch(1);
    var main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      stopping.countDown();
      try {
        main.join(); // the JVM exits when this hook returns
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }));
    return stopping;
  }
}
