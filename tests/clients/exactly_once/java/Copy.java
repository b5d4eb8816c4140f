import java.io.File;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * A Flink job that copies the topic `from` to `to` exactly once.
 * Arguments: ADDRESS CHECKPOINTS STRATEGY [CHECKPOINT [SINK_UID]]. CHECKPOINT resumes the job after a crash;
 * with SINK_UID, the sink begins without its state.
 * A file `stop` in the working directory stops the job with a savepoint in CHECKPOINTS.
 */
public final class Copy {
    public static void main(String[] args) throws Exception {
        Configuration settings = new Configuration();
        settings.setString("execution.checkpointing.interval", "300 ms");
        settings.setString("execution.checkpointing.dir", "file://" + args[1]);
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        if (args.length > 3) settings.setString("execution.state-recovery.path", "file://" + args[3]);
        if (args.length > 4) settings.setString("execution.state-recovery.ignore-unclaimed-state", "true");

        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics("from")
            .setGroupId("copy").setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaSink<String> sink = KafkaSink.<String>builder().setBootstrapServers(args[0])
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic("to")
                .setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("copy")
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[2]))
            .setProperty("transaction.timeout.ms", "600000")  // Flink's default of an hour is above the broker's limit
            .build();

        StreamExecutionEnvironment environment = StreamExecutionEnvironment.createLocalEnvironment(2, settings);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "from").sinkTo(sink).uid(args.length > 4 ? args[4] : "to");
        JobClient job = environment.executeAsync("copy");
        var result = job.getJobExecutionResult();
        while (!result.isDone() && !new File("stop").delete()) Thread.sleep(100);
        if (!result.isDone()) job.stopWithSavepoint(false, "file://" + args[1], SavepointFormatType.CANONICAL).get();
        result.get();
    }
}
