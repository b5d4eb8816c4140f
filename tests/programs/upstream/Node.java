// Node: the Moldau process that replaces one SharedServer (a broker, a controller, or both). It is observed only
// through its HTTP port and its files, so as not to interfere with a test's ACLs, quotas or connection limits.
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
    private static final long TIMEOUT_SECONDS = 120;  // for startup or shutdown
    private static final int KILLED = 128 + 9;
    // Below the ephemeral port range. This JVM has its own network namespace.
    private static final int FIRST_PORT = 10_000, PORTS = 20_000;
    private static final AtomicInteger PORTS_USED = new AtomicInteger();
    private static final Map<SharedServer, Node> NODES = new ConcurrentHashMap<>();

    /** Per-test state: the output directory, the shard count, whether any node was started, and the crash reason (or null). */
    static volatile Path outputDir;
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

    /** Takes over the ports reserved by the test kit. Other listeners get a new port. */
    synchronized void claimPorts() throws IOException {
        if (!ports.isEmpty()) return;
        for (Endpoint listener : scala.jdk.javaapi.CollectionConverters.asJava(config.listeners())) {
            try (ServerSocketChannel socket =
                     shared.socketFactory().openServerSocket(listener.listener(), new InetSocketAddress(listener.port()), -1, -1)) {
                ports.put(listener.listener(), socket.socket().getLocalPort());
            }
        }
    }

    boolean hasRole(String role) { return roles.contains(role) && process.isAlive(); }

    /** The test kits start and stop a node's two roles separately. Changing roles requires a process restart. */
    synchronized void run(Set<String> newRoles) throws Exception {
        if (newRoles.equals(roles) && (process == null || process.isAlive())) return;
        stop(false);
        if (newRoles.isEmpty()) return;
        claimPorts();
        if (process == null) writeDirectoryIds();
        Properties settings = Settings.of(this, newRoles, relays);
        settings.put("moldau.http.listener", "127.0.0.1:" + httpPort);
        Path file = outputDir.resolve("node-" + config.nodeId() + ".properties");
        try (OutputStream out = Files.newOutputStream(file)) {
            settings.store(out, null);
        }
        ProcessBuilder builder = new ProcessBuilder(System.getProperty("moldau.program"), "server", file.toString(), "--shards", "" + shards)
            .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()));
        builder.environment().put("KRB5_CONFIG", System.getProperty("java.security.krb5.conf", "/dev/null"));
        // Until its exec, another node's process has copies of this JVM's sockets, including those that claimPorts() closed.
        synchronized (Node.class) {
            process = builder.start();
        }
        roles = newRoles;
        wasStarted = true;
    }

    /** The test kit formats with random directory ids but passes different ids to Kafka in memory; tests expect the latter. */
    private void writeDirectoryIds() throws IOException {
        for (var directory : shared.metaPropsEnsemble().logDirProps().entrySet()) {
            Path file = Path.of(directory.getKey(), "meta.properties");
            if (Files.isRegularFile(file) && directory.getValue().directoryId().isPresent())
                Files.writeString(file, Files.readString(file).replaceFirst("directory.id=.*", "directory.id=" + directory.getValue().directoryId().get()));
        }
    }

    /** Waits until `path` (/health or /ready) returns HTTP 200. */
    void await(String path) throws Exception {
        Process started = process;
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (get(path) == null) {
            if (started.waitFor(20, TimeUnit.MILLISECONDS) || System.nanoTime() > deadline) {
                List<String> logLines = Files.readAllLines(log());
                throw new IllegalStateException("node failed to start: " + logLines.get(logLines.size() - 1));
            }
        }
    }

    /** Controllers register in the background, as Kafka's do. Some tests assume that this finishes before broker startup does. */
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
            boolean exited = process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            int code = process.destroyForcibly().waitFor();
            if (!exited) crash = "node " + config.nodeId() + " failed to shut down";
            else if (code > 128 && code != KILLED) crash = "node " + config.nodeId() + " was terminated by signal " + (code - 128);
        }
        relays.forEach(LoginRelay::close);
        relays.clear();
    }

    /** Kills a test kit's cluster. If shut down one by one, combined nodes would wait for a quorum that no longer exists. */
    public static void killAll(Map<Integer, ControllerServer> controllers, Map<Integer, BrokerServer> brokers) throws InterruptedException {
        for (BrokerServer broker : brokers.values()) of(broker.sharedServer()).stop(true);
        for (ControllerServer controller : controllers.values()) of(controller.sharedServer()).stop(true);
    }

    static void killAll() throws InterruptedException {
        for (Node node : NODES.values()) node.stop(true);
        NODES.clear();
    }

    private Path log() { return outputDir.resolve("node-" + config.nodeId() + ".log"); }

    /** Returns the response, or null unless the status is 200. HttpURLConnection would leak a thread and fail the test. */
    private String get(String path) {
        try (Socket socket = new Socket("127.0.0.1", httpPort)) {
            socket.getOutputStream().write(("GET " + path + " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n").getBytes());
            String response = new String(socket.getInputStream().readAllBytes());
            // Kafka's startup does not wait for the ISR, and some tests keep a replica out of it.
            return response.startsWith("HTTP/1.1 200") || response.contains("not ready: the broker is catching up;") ? response : null;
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

    /** Returns the node's metadata image, by replaying its metadata log with Kafka's code up to the last applied offset. */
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
            if (next <= applied) throw new IllegalStateException("the metadata log is missing offset " + next);
            return image = delta.apply(new MetadataProvenance(applied, 0, 0, true));
        }
    }
}
