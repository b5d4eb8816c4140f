// Node: the process of Moldau that takes the place of one SharedServer, which is a broker, a controller or both.
// It is observed only through its HTTP port and its files, so that no test's ACLs, quotas or connection limits are touched.
package moldau;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.*;
import kafka.server.*;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.*;

public final class Node {
    private static final long TIMEOUT_SECONDS = 120;  // of a start or a stop
    private static final int KILLED = 128 + 9;
    // Below the ports that the kernel gives to outgoing connections. The network namespace is this JVM's alone.
    private static final int FIRST_PORT = 10_000, PORTS = 20_000;
    private static final AtomicInteger PORTS_USED = new AtomicInteger();
    private static final Map<SharedServer, Node> NODES = new ConcurrentHashMap<>();

    /** Of the current test: where the nodes' files go, their shards, whether one was started, and how one has crashed (or null). */
    static volatile Path folder;
    static volatile int shards;
    static volatile boolean wasStarted;
    static volatile String crash;

    final SharedServer shared;
    final KafkaConfig config;
    final Map<String, Integer> ports = new ConcurrentHashMap<>();  // by listener
    private final int httpPort = newPort();
    private final List<LoginRelay> relays = new ArrayList<>();
    private volatile Process process;
    private volatile Set<String> roles = Set.of();
    private MetadataImage image = MetadataImage.EMPTY;
    private volatile long uncleanElections;  // in `image`

    private Node(SharedServer shared) {
        this.shared = shared;
        config = shared.brokerConfig();
    }

    static Node of(SharedServer shared) { return NODES.computeIfAbsent(shared, Node::new); }

    static int newPort() { return FIRST_PORT + PORTS_USED.getAndIncrement() % PORTS; }

    public static InetSocketAddress withPort(InetSocketAddress address) {
        return address.getPort() != 0 ? address : new InetSocketAddress(address.getAddress(), newPort());
    }

    /** Takes over the ports that the kit has reserved. Listeners without one get a new port. */
    synchronized void takePorts() throws IOException {
        if (!ports.isEmpty()) return;
        for (Endpoint listener : scala.jdk.javaapi.CollectionConverters.asJava(config.listeners())) {
            try (ServerSocketChannel socket =
                     shared.socketFactory().openServerSocket(listener.listener(), new InetSocketAddress(listener.port()), -1, -1)) {
                ports.put(listener.listener(), socket.socket().getLocalPort());
            }
        }
    }

    boolean has(String role) { return roles.contains(role) && process.isAlive(); }

    /** The kits start and stop the two roles of a node separately. A process changes its roles by a restart. */
    synchronized void run(Set<String> wanted) throws Exception {
        if (wanted.equals(roles) && (process == null || process.isAlive())) return;
        stop(false);
        if (wanted.isEmpty()) return;
        takePorts();
        if (process == null) writeDirectoryIds();
        Properties settings = Settings.of(this, wanted, relays);
        settings.put("moldau.http.listener", "127.0.0.1:" + httpPort);
        Path file = folder.resolve("node-" + config.nodeId() + ".properties");
        try (OutputStream out = Files.newOutputStream(file)) {
            settings.store(out, null);
        }
        ProcessBuilder builder = new ProcessBuilder(System.getProperty("moldau.program"), "server", file.toString(), "--shards", "" + shards)
            .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()));
        builder.environment().put("KRB5_CONFIG", System.getProperty("java.security.krb5.conf", "/dev/null"));
        process = builder.start();
        roles = wanted;
        wasStarted = true;
    }

    /** A kit formats with random ids, and gives Kafka other ones in memory, which its tests then expect. */
    private void writeDirectoryIds() throws IOException {
        for (var directory : shared.metaPropsEnsemble().logDirProps().entrySet()) {
            Path file = Path.of(directory.getKey(), "meta.properties");
            if (Files.isRegularFile(file) && directory.getValue().directoryId().isPresent())
                Files.writeString(file, Files.readString(file).replaceFirst("directory.id=.*", "directory.id=" + directory.getValue().directoryId().get()));
        }
    }

    /** Waits until `path` (/health or /ready) says so. */
    void await(String path) throws Exception {
        Process started = process;
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (get(path) == null) {
            if (started.waitFor(20, TimeUnit.MILLISECONDS) || System.nanoTime() > deadline) {
                List<String> said = Files.readAllLines(log());
                throw new IllegalStateException("the node does not start: " + said.get(said.size() - 1));
            }
        }
    }

    /** Controllers register in the background, as Kafka's do. Some tests take for granted that the brokers are slower. */
    public static void awaitRegistered(Map<Integer, ControllerServer> controllers) throws Exception {
        for (ControllerServer controller : controllers.values()) of(controller.sharedServer()).await("/ready");
    }

    void awaitExit() throws InterruptedException {
        if (process != null) process.waitFor();
    }

    private synchronized void stop(boolean kill) throws InterruptedException {
        if (!roles.isEmpty()) {
            roles = Set.of();
            if (kill) process.destroyForcibly(); else process.destroy();
            boolean hasEnded = process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            int code = process.destroyForcibly().waitFor();
            if (!hasEnded) crash = "node " + config.nodeId() + " does not stop";
            else if (code > 128 && code != KILLED) crash = "node " + config.nodeId() + " has ended with signal " + (code - 128);
        }
        relays.forEach(LoginRelay::close);
        relays.clear();
    }

    /** Ends a kit's cluster. One after the other, combined nodes would wait for a quorum that is gone. */
    public static void killAll(Map<Integer, ControllerServer> controllers, Map<Integer, BrokerServer> brokers) throws InterruptedException {
        for (BrokerServer broker : brokers.values()) of(broker.sharedServer()).stop(true);
        for (ControllerServer controller : controllers.values()) of(controller.sharedServer()).stop(true);
    }

    static void killAll() throws InterruptedException {
        for (Node node : NODES.values()) node.stop(true);
        NODES.clear();
    }

    private Path log() { return folder.resolve("node-" + config.nodeId() + ".log"); }

    /** Returns the body, or null unless the status is 200. HttpURLConnection would leave a thread, which fails a test. */
    private String get(String path) {
        try (Socket socket = new Socket("127.0.0.1", httpPort)) {
            socket.getOutputStream().write(("GET " + path + " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n").getBytes());
            String response = new String(socket.getInputStream().readAllBytes());
            return response.startsWith("HTTP/1.1 200") ? response : null;
        } catch (IOException error) {
            return null;
        }
    }

    /** Returns the first sample that has all these labels (name="value"). Empty if there is none, or the node is down. */
    Optional<Long> metric(String name, String... labels) {
        String text = Objects.toString(get(labels.length == 0 ? "/metrics?by=topic" : "/metrics?by=partition"), "");
        return Pattern.compile("\n" + name + "(\\{.*\\})? (\\S+)").matcher(text).results()
            .filter(sample -> Arrays.stream(labels).allMatch(label -> sample.group(1).contains(label)))
            .map(sample -> (long) Double.parseDouble(sample.group(2))).findFirst();
    }

    long metadataOffset() { return metric("moldau_metadata_offset").orElse(-1L); }

    long uncleanElections() throws IOException {
        image();
        return uncleanElections;
    }

    /** Returns what the node has applied: Kafka's code replays the node's own metadata log up to there. */
    MetadataImage image() throws IOException {
        long applied = metadataOffset();
        synchronized (ports) {
            if (applied <= image.offset()) return image;
            MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
            File[] segments = new File(config.metadataLogDir(), "__cluster_metadata-0").listFiles((in, name) -> name.endsWith(".log"));
            Arrays.sort(segments);
            long next = image.offset() + 1;
            for (File segment : segments) {
                for (RecordBatch batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment.toPath()))).batches()) {
                    for (var record : batch) {
                        if (record.offset() != next || next > applied) continue;
                        next++;
                        if (batch.isControlBatch()) continue;
                        var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
                        if (!(message instanceof BeginTransactionRecord || message instanceof EndTransactionRecord)) delta.replay(message);
                        if (message instanceof PartitionChangeRecord change
                            && change.leaderRecoveryState() == LeaderRecoveryState.RECOVERING.value()) uncleanElections++;
                    }
                }
            }
            if (next <= applied) throw new IllegalStateException("the metadata log lacks offset " + next);
            return image = delta.apply(new MetadataProvenance(applied, 0, 0, true));
        }
    }
}
