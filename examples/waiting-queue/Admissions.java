import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Lets the people of the topic `waiting` into the shop, those of each event in the order in which they came.
 * A record's key is the event, its value the person. Start as many workers as you like.
 *
 * <p>usage: Admissions KAFKA SHOP, for example: Admissions 127.0.0.1:9092 http://127.0.0.1:8080
 */
class Admissions {
  static volatile boolean stopping;

  public static void main(String[] args) throws Exception {
    var consumer = new KafkaShareConsumer<>(Map.of(
        "bootstrap.servers", args[0],
        "group.id", "admissions", // its settings are in the cluster: see `run`
        "share.acknowledgement.mode", "explicit"), // only people who are in count as done
        new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("waiting"));
    stopOnSigterm();
    while (!stopping) {
      for (var person : consumer.poll(Duration.ofMillis(200))) {
        try {
          admit(args[1], person);
          consumer.acknowledge(person, AcknowledgeType.ACCEPT);
        } catch (IOException e) { // nobody of this event may overtake the person, who comes again in a while
          System.err.println("the shop does not let " + person.value() + " in, trying again: " + e);
          consumer.acknowledge(person, AcknowledgeType.RELEASE);
        }
      }
    }
    consumer.close();
  }

  /** The offset is the person's place in the queue. By it the shop knows a person who is sent to it again. */
  static void admit(String shop, ConsumerRecord<String, String> person) throws IOException, InterruptedException {
    var request = HttpRequest.newBuilder(URI.create(shop)).timeout(Duration.ofSeconds(5))
        .POST(HttpRequest.BodyPublishers.ofString(person.key() + " " + person.offset() + " " + person.value()));
    var status = http.send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode();
    if (status != 204) throw new IOException("status " + status);
  }

  static final HttpClient http = HttpClient.newHttpClient();

  static void stopOnSigterm() {
    var main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      stopping = true;
      try {
        main.join(); // the JVM ends when this hook does
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }));
  }
}
