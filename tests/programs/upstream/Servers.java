// Stand-ins for BrokerServer, ControllerServer and the components that tests poll while waiting for a condition. Each
// method is named after the method it replaces, and reports the node's actual state.
package moldau;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.yammer.metrics.core.MetricName;
import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kafka.cluster.Partition;
import kafka.server.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.token.delegation.TokenInformation;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.*;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.IntegrationTestUtils;
import org.apache.kafka.server.authorizer.*;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.test.TestUtils;
import scala.Option;
import scala.jdk.javaapi.*;

public final class Servers {
    public static Object standIn(BrokerServer server) { return new Broker(Node.of(server.sharedServer())); }

    public static Object standIn(ControllerServer server) { return new Controller(Node.of(server.sharedServer()), server); }

    private static class Server {
        final Node node;

        Server(Node node) { this.node = node; }

        void start(String probePath) throws Exception {
            StandIn.attach(node.shared, new Object() {
                Object loader() { return new Object() { long lastAppliedOffset() { return node.hasRole("broker") ? node.metadataOffset() : Long.MAX_VALUE; } }; }
            });
            node.run(new TreeSet<>(node.config.getList("process.roles")));
            node.await(probePath);
        }

        int boundPort(ListenerName listener) {
            if (!node.ports.containsKey(listener.value())) throw new KafkaException("no port for listener " + listener.value());
            return node.ports.get(listener.value());
        }

        Object socketServer() {
            return new Object() {
                int boundPort(ListenerName listener) { return Server.this.boundPort(listener); }
                KafkaConfig config() { return node.config; }
            };
        }

        Option<Plugin<Authorizer>> authorizerPlugin() {
            if (node.config.getString("authorizer.class.name").isEmpty()) return Option.empty();
            return Option.apply(Plugin.wrapInstance(StandIn.as(Authorizer.class, new Acls(node)), null, "authorizer.class.name"));
        }
    }

    private static final class Broker extends Server {
        Broker(Node node) { super(node); }

        void startup() throws Exception { start("/ready"); }
        void shutdown() throws Exception {
            node.run(node.hasRole("controller") ? Set.of("controller") : Set.of());
            if (node.hasRole("controller")) node.await("/health");  // until then, SIGTERM would cause an unclean shutdown
        }
        void shutdown(Duration timeout) throws Exception { shutdown(); }
        void awaitShutdown() throws InterruptedException { if (node.hasRole("broker")) node.awaitExit(); }
        boolean isShutdown() { return !node.hasRole("broker"); }
        BrokerState brokerState() { return isShutdown() ? BrokerState.NOT_RUNNING : BrokerState.RUNNING; }

        KRaftMetadataCache metadataCache() throws IOException {
            KRaftMetadataCache cache = new KRaftMetadataCache(node.config.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0);
            cache.setImage(node.image());
            return cache;
        }

        Object dataPlaneRequestProcessor() {
            return new Object() {
                int brokerId() { return node.config.nodeId(); }
                Object metadataCache() throws IOException { return Broker.this.metadataCache(); }
                Object authorizerPlugin() { return Broker.this.authorizerPlugin(); }
                boolean isConsumerGroupProtocolEnabled() throws IOException {
                    return node.config.getList("group.coordinator.rebalance.protocols").contains("consumer")
                        && node.image().features().finalizedVersions().containsKey("group.version");
                }
            };
        }

        Object lifecycleManager() {
            return new Object() { long brokerEpoch() throws IOException { return node.image().cluster().brokerEpoch(node.config.nodeId()); } };
        }

        Object groupCoordinator() {
            return new Object() {
                Map<String, String> groupMetadataTopicConfigs() {  // used by the test kits to create __consumer_offsets
                    return Map.of("cleanup.policy", "compact", "compression.type", "producer",
                                  "segment.bytes", node.config.getInt("offsets.topic.segment.bytes").toString());
                }
            };
        }

        CredentialProvider credentialProvider() {
            CredentialProvider provider = new CredentialProvider(List.of(), null);
            StandIn.attach(provider.credentialCache, new Object() {
                Object cache(String name, Class<?> type) {
                    var mechanism = org.apache.kafka.clients.admin.ScramMechanism.fromMechanismName(name);
                    return new Object() {
                        Object get(String user) throws IOException {
                            ScramCredentialData found = node.image().scram().mechanisms().getOrDefault(mechanism, Map.of()).get(user);
                            return found == null ? null : found.toCredential();
                        }
                    };
                }
            });
            return provider;
        }

        Object tokenCache() {
            return new Object() {
                List<TokenInformation> tokens() throws IOException {
                    return node.image().delegationTokens().tokens().values().stream().map(DelegationTokenData::tokenInformation).toList();
                }
            };
        }

        Object logManager() {
            return new Object() {
                Optional<UnifiedLog> getLog(TopicPartition partition) { return log(partition); }
                Optional<UnifiedLog> getLog(TopicPartition partition, boolean isFuture) {
                    if (isFuture) throw new StandIn.NeedsInternals("LogManager.getLog of a future replica");
                    return log(partition);
                }
                List<File> liveLogDirs() { return node.config.logDirs().stream().map(File::new).toList(); }
            };
        }

        Object replicaManager() {
            return new Object() {
                Object logManager() { return Broker.this.logManager(); }
                Object metadataCache() throws IOException { return Broker.this.metadataCache(); }
                Option<UnifiedLog> localLog(TopicPartition partition) { return OptionConverters.toScala(log(partition)); }
                Option<Partition> onlinePartition(TopicPartition partition) throws IOException {
                    Optional<LeaderAndIsr> state = Broker.this.metadataCache().getLeaderAndIsr(partition.topic(), partition.partition());
                    return localLog(partition).filter(log -> state.isPresent()).map(log -> StandIn.as(Partition.class, new Object() {
                        int getLeaderEpoch() { return state.get().leaderEpoch(); }
                        Option<Integer> leaderReplicaIdOpt() { return Option.apply(state.get().leader()).filter(id -> id >= 0); }
                        Option<UnifiedLog> leaderLogIfLocal() { return Option.apply(state.get().leader() == node.config.nodeId() ? log : null); }
                    }));
                }
            };
        }

        private Optional<UnifiedLog> log(TopicPartition partition) {
            String[] labels = {"topic=\"" + partition.topic() + "\"", "partition=\"" + partition.partition() + "\""};
            Supplier<Optional<File>> directory = () -> node.config.logDirs().stream()
                .map(in -> new File(in, partition.toString()).getAbsoluteFile()).filter(File::exists).findFirst();
            // Kafka's LogManager still returns its logs after the broker has shut down.
            return (isShutdown() ? directory.get() : node.metric("moldau_log_end_offset", labels)).map(exists -> StandIn.as(UnifiedLog.class, new Object() {
                long logStartOffset() { return node.metric("moldau_log_start_offset", labels).orElseThrow(); }
                long logEndOffset() { return node.metric("moldau_log_end_offset", labels).orElseThrow(); }
                long size() { return node.metric("moldau_log_size_bytes", labels).orElseThrow(); }
                int numberOfSegments() { return node.metric("moldau_log_segments", labels).orElseThrow().intValue(); }
                File dir() throws Exception {
                    Optional<File> found = directory.get();
                    return found.isPresent() ? found.get() : new File(assignedLogDir(partition), partition.toString()).getAbsoluteFile();
                }
                String parentDir() throws Exception { return dir().getParent(); }
            }));
        }

        /** A replica has no files before its first record, or between the two renames of a move. Only the metadata knows its place. */
        private String assignedLogDir(TopicPartition partition) throws Exception {
            for (long deadline = System.nanoTime() + 15_000_000_000L; System.nanoTime() < deadline; Thread.sleep(20)) {
                Uuid assigned = node.image().topics().getTopic(partition.topic()).partitions().get(partition.partition()).directory(node.config.nodeId());
                for (String logDir : node.config.logDirs())
                    if (Files.readAllLines(Path.of(logDir, "meta.properties")).contains("directory.id=" + assigned)) return logDir;
            }
            throw new AssertionError(partition + " is assigned to no log directory");
        }
    }

    private static final class Controller extends Server {
        private final ControllerServer server;

        Controller(Node node, ControllerServer server) {
            super(node);
            this.server = server;
        }

        void startup() throws Exception {
            node.claimPorts();
            server.socketServerFirstBoundPortFuture().complete(node.ports.get(node.config.controllerListenerNames().get(0)));
            start("/health");  // as with Kafka, there may be no leader yet
            var name = new MetricName("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec");
            StandIn.attach(KafkaYammerMetrics.defaultRegistry().newMeter(name, "elections", TimeUnit.SECONDS), new Object() {
                long count() throws IOException { return node.uncleanElections(); }
                void processWith(Object jmx, Object name, Object context) {}
                void stop() {}
            });
        }
        void shutdown() throws Exception { node.run(Set.of()); }
        void awaitShutdown() throws InterruptedException { node.awaitExit(); }

        Object raftManager() {
            return new Object() {
                Object raftLog() { return new Object() { Object endOffset() { return new LogOffsetMetadata(node.metadataOffset() + 1); } }; }
            };
        }

        Object controller() {
            return new Object() {
                boolean isActive() { return node.metric("moldau_active_controller").orElse(0L) == 1; }
                Object waitForReadyBrokers(int count) throws InterruptedException {
                    TestUtils.waitForCondition(() -> node.image().cluster().brokers().values().stream().filter(each -> !each.fenced()).count() >= count,
                                               120_000, count + " brokers are unfenced");
                    return completedFuture(null);
                }
                Object findAllTopicIds(Object context) throws IOException {
                    return completedFuture(new HashMap<>(node.image().topics().topicNameToIdView()));
                }
                Object findTopicIds(Object context, Collection<String> names) throws IOException {
                    Map<String, Uuid> ids = node.image().topics().topicNameToIdView();
                    return completedFuture(names.stream().collect(Collectors.toMap(name -> name, name -> ids.containsKey(name)
                        ? ResultOrError.of(ids.get(name)) : ResultOrError.of(new ApiError(Errors.UNKNOWN_TOPIC_OR_PARTITION)))));
                }
            };
        }
    }

    /** Stand-in for an Authorizer. The test kits modify ACLs only on the active controller. */
    private record Acls(Node node) {
        List<AclBinding> acls(AclBindingFilter filter) throws IOException {
            return node.image().acls().acls().values().stream().map(acl -> acl.toBinding()).filter(filter::matches).toList();
        }

        Object createAcls(Object context, List<AclBinding> acls) throws IOException {
            var request = new CreateAclsRequestData().setCreations(acls.stream().map(CreateAclsRequest::aclCreation).toList());
            CreateAclsResponse response = send(new CreateAclsRequest.Builder(request).build());
            return response.results().stream().map(result -> succeeded(result.errorCode(), AclCreateResult.SUCCESS)).toList();
        }

        Object deleteAcls(Object context, List<AclBindingFilter> filters) throws IOException {
            var request = new DeleteAclsRequestData().setFilters(filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList());
            DeleteAclsResponse response = send(new DeleteAclsRequest.Builder(request).build());
            return response.filterResults().stream().map(result -> succeeded(result.errorCode(), new AclDeleteResult(result.matchingAcls()
                .stream().map(acl -> new AclDeleteResult.AclBindingDeleteResult(DeleteAclsResponse.aclBinding(acl))).toList()))).toList();
        }

        private <T extends AbstractResponse> T send(AbstractRequest request) throws IOException {
            return IntegrationTestUtils.connectAndReceive(request, node.ports.get(node.config.controllerListenerNames().get(0)));
        }

        private static <T> CompletableFuture<T> succeeded(short error, T result) {
            Errors.forCode(error).maybeThrow();
            return completedFuture(result);
        }
    }
}
