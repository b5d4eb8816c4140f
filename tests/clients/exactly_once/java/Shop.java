import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.JoinWindows;

/**
 * A Kafka Streams application that processes exactly once: it counts the words of `lines` in `counts`, and joins each
 * of `orders` with its payment in `paid`. Arguments: ADDRESS STATE_DIR GUARANTEE PROTOCOL REPLICAS
 */
public final class Shop {
    public static void main(String[] args) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("state.dir", args[1]);
        settings.put("processing.guarantee", args[2]);
        settings.put("application.id", "shop");
        settings.put("num.stream.threads", 2);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("statestore.cache.max.bytes", 0);  // so that every single count is written
        settings.put("commit.interval.ms", 100);
        settings.put("group.protocol", args[3]);
        settings.put("replication.factor", args[4]);
        // With static membership, a restarted instance replaces the killed instance immediately. That does not work in
        // a streams group.
        if (args[3].equals("classic")) settings.put("group.instance.id", "one");

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("lines").flatMapValues(line -> List.of(line.split(" ")))
            .groupBy((key, word) -> word).count().toStream().mapValues(count -> count.toString()).to("counts");
        builder.<String, String>stream("orders").join(builder.<String, String>stream("payments"),
            (order, payment) -> order + " " + payment, JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofDays(1))).to("paid");

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            System.out.println("a thread is replaced: " + error);
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(30))));
        streams.start();
    }
}
