import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * A bounded Flink job: writes the values present in a topic at startup to a file, then exits.
 * Arguments: ADDRESS TOPIC FILE.
 */
public final class Export {
    public static void main(String[] args) throws Exception {
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics(args[1])
            .setStartingOffsets(OffsetsInitializer.earliest()).setBounded(OffsetsInitializer.latest())
            .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        Files.write(Path.of(args[2]), StreamExecutionEnvironment.createLocalEnvironment(1)
            .fromSource(source, WatermarkStrategy.noWatermarks(), args[1]).executeAndCollect(1_000_000));
    }
}
