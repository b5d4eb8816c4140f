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
 * Admits the people in the topic `waiting` to the shop, in arrival order per event.
 * The record key is the event, and the value is the person. Start any number of workers.
 *
 * <p>usage: Admissions KAFKA SHOP, for example: Admissions 127.0.0.1:9092 http://127.0.0.1:8080
 */
class Admissions {
  static volatile boolean stopping;

  public static void main(String[] args) throws Exception {
    var consumer = new KafkaShareConsumer<>(Map.of(
        "bootstrap.servers", args[0],
        "group.id", "admissions", // the group's configs are stored in the cluster: see `run`
        "share.acknowledgement.mode", "explicit"), // accept a record only after admission
        new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("waiting"));
    stopOnSigterm();
    while (!stopping) {
      for (var person : consumer.poll(Duration.ofMillis(200))) {
        try {
          admit(args[1], person);
          consumer.acknowledge(person, AcknowledgeType.ACCEPT);
        } catch (IOException e) { // redelivered after a backoff; later records with this key wait
          System.err.println("cannot admit " + person.value() + ", retrying: " + e);
          consumer.acknowledge(person, AcknowledgeType.RELEASE);
        }
      }
    }
    consumer.close();
  }

  /** The offset is the person's position in the queue. The shop uses it to detect redeliveries. */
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
        main.join(); // the JVM exits when this hook returns
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }));
  }
}
