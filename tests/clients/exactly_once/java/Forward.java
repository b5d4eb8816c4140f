import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * A Kafka Streams application that forwards each record exactly once, with its timestamp and headers.
 * Arguments: ADDRESS FROM TO.
 */
public final class Forward {
    public static void main(String[] args) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(args[1], Consumed.with(Serdes.String(), Serdes.String())).to(args[2]);
        new KafkaStreams(builder.build(), new StreamsConfig(Map.of("bootstrap.servers", args[0], "application.id", "forward",
            "state.dir", "state", "processing.guarantee", "exactly_once_v2"))).start();
    }
}
