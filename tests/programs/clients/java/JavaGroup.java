import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Runs a group of Java consumers through a list of steps, {"join": name} or {"leave": name}. After each step, it waits until every partition has one
 * owner, then prints a line: the partitions that each member owns, and those that were revoked from the remaining members.
 */
public final class JavaGroup {
    private static final ObjectMapper MAPPER = new ObjectMapper();

    private static final class Member implements ConsumerRebalanceListener {
        final TreeSet<Integer> owned = new TreeSet<>();
        final TreeSet<Integer> revoked = new TreeSet<>();
        final AtomicBoolean stop = new AtomicBoolean();
        Throwable failure;
        Thread thread;

        Member(Map<String, Object> settings, String topic) {
            thread = new Thread(() -> {
                try (KafkaConsumer<byte[], byte[]> consumer =
                         new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                    consumer.subscribe(List.of(topic), this);
                    while (!stop.get()) consumer.poll(Duration.ofMillis(100));
                } catch (Throwable t) {
                    failure = t;
                }
            });
            thread.start();
        }

        @Override
        public synchronized void onPartitionsAssigned(Collection<TopicPartition> added) {
            added.forEach(p -> owned.add(p.partition()));
        }

        @Override
        public synchronized void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> {
                owned.remove(p.partition());
                if (!stop.get()) revoked.add(p.partition());
            });
        }

        synchronized List<Integer> owned() {
            return new ArrayList<>(owned);
        }

        synchronized List<Integer> drainRevoked() {
            List<Integer> all = new ArrayList<>(revoked);
            revoked.clear();
            return all;
        }
    }

    public static void main(String[] args) throws Exception {
        JsonNode options = MAPPER.readTree(args[0]);
        int partitions = options.get("partitions").asInt();
        Map<String, Member> members = new ConcurrentHashMap<>();
        for (JsonNode step : options.get("steps")) {
            if (step.has("join")) {
                Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", options.get("bootstrap").asText(), "group.id",
                    options.get("group").asText(), "client.id", step.get("join").asText(), "auto.offset.reset", "earliest"));
                options.path("settings").fields().forEachRemaining(e -> settings.put(e.getKey(), e.getValue().asText()));
                members.put(step.get("join").asText(), new Member(settings, options.get("topic").asText()));
            } else {
                Member leaving = members.remove(step.get("leave").asText());
                leaving.stop.set(true);
                leaving.thread.join();
            }
            System.out.println(awaitStable(members, partitions));
        }
        for (Member m : members.values()) m.stop.set(true);
        for (Member m : members.values()) m.thread.join();
    }

    /** Waits until each partition has exactly one owner, each member owns at least one, and nothing has changed for a second. */
    private static ObjectNode awaitStable(Map<String, Member> members, int partitions) throws Exception {
        long deadline = System.nanoTime() + 120_000_000_000L;
        String before = "";
        long since = System.nanoTime();
        while (System.nanoTime() < deadline) {
            Thread.sleep(50);
            List<Integer> all = new ArrayList<>();
            StringBuilder now = new StringBuilder();
            boolean allMembersAssigned = true;
            for (Map.Entry<String, Member> e : members.entrySet()) {
                if (e.getValue().failure != null) throw new IllegalStateException(e.getKey(), e.getValue().failure);
                List<Integer> owned = e.getValue().owned();
                all.addAll(owned);
                now.append(e.getKey()).append(owned);
                allMembersAssigned &= !owned.isEmpty() || members.size() > partitions;
            }
            boolean complete = all.size() == partitions && new TreeSet<>(all).size() == partitions && allMembersAssigned;
            if (!complete || !now.toString().equals(before)) {
                before = now.toString();
                since = System.nanoTime();
            } else if (System.nanoTime() - since > 1_000_000_000L) {
                ObjectNode output = MAPPER.createObjectNode();
                ObjectNode owned = output.putObject("owned");
                ObjectNode revoked = output.putObject("taken");
                members.forEach((name, m) -> {
                    owned.putPOJO(name, m.owned());
                    revoked.putPOJO(name, m.drainRevoked());
                });
                return output;
            }
        }
        throw new IllegalStateException("the group did not stabilize: " + before);
    }
}
