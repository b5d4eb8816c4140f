import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * An exactly-once job with state. It counts the records of each partition of `orders`, and for the record
 * PRODUCER:NUMBER writes PRODUCER/NUMBER:COUNT to the same partition of `totals`. The arguments are KEY=VALUE settings.
 */
public final class Totals extends ContextualProcessor<String, String, String, String> {
    @Override
    public void process(Record<String, String> order) {
        KeyValueStore<String, Long> counts = context().getStateStore("counts");
        String partition = Integer.toString(context().taskId().partition());
        long count = Optional.ofNullable(counts.get(partition)).orElse(0L) + 1;
        counts.put(partition, count);
        String[] id = order.value().split(":", 3);
        context().forward(order.withKey(partition).withValue(id[0] + "/" + id[1] + ":" + count + ":"));
    }

    @SuppressWarnings("removal")  // the only abstract method of StreamPartitioner is deprecated
    public static void main(String[] args) {
        Properties settings = new Properties();
        for (String argument : args) settings.put(argument.split("=", 2)[0], argument.split("=", 2)[1]);
        var text = Serdes.String();
        Topology topology = new Topology()
            .addSource("orders", text.deserializer(), text.deserializer(), "orders")
            .addProcessor("count", Totals::new, "orders")
            // In memory, so that every recovery reads the changelog.
            .addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("counts"), text, Serdes.Long()), "count")
            .addSink("totals", "totals", text.serializer(), text.serializer(),
                (topic, key, value, partitions) -> Optional.of(Set.of(Integer.valueOf(key))), "count");
        KafkaStreams streams = new KafkaStreams(topology, settings);
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        streams.start();
    }
}
