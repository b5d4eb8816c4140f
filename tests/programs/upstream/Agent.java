// A Java agent that instruments Apache Kafka's classes at load time, so that its test kits start Moldau instead of
// Kafka. The tests themselves are unmodified. README.md lists the differences that they can observe.
package moldau;

import java.io.ByteArrayInputStream;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.security.*;
import java.util.*;
import javassist.*;

public final class Agent implements ClassFileTransformer {
    /** Classes whose instances can delegate to a stand-in (StandIn.attach). */
    private static final Set<String> REPLACEABLE = Set.of(
        "kafka.server.BrokerServer", "kafka.server.ControllerServer", "kafka.server.SharedServer", "kafka.server.KafkaApis",
        "kafka.server.ReplicaManager", "kafka.cluster.Partition", "kafka.network.SocketServer", "kafka.raft.KafkaRaftManager",
        "org.apache.kafka.image.loader.MetadataLoader", "org.apache.kafka.server.BrokerLifecycleManager",
        "org.apache.kafka.storage.internals.log.LogManager", "org.apache.kafka.storage.internals.log.UnifiedLog",
        "org.apache.kafka.common.security.authenticator.CredentialCache",
        "org.apache.kafka.common.security.authenticator.CredentialCache$Cache",
        "org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache", "com.yammer.metrics.core.Meter");
    /** Methods of the three server classes that are not intercepted: mostly getters for constructor arguments. */
    private static final Set<String> PASS_THROUGH = Set.of("config", "clusterId", "sharedServer", "metaPropsEnsemble", "socketFactory",
        "controllerQuorumVotersFuture", "socketServerFirstBoundPortFuture", "brokerConfig", "controllerConfig",
        "stopForBroker", "stopForController");

    private static final String RELEASED = "org.apache.kafka.server.common.MetadataVersion.latestProduction()";
    private static final String RETURN_RELEASED = "if (!$_.isProduction()) $_ = " + RELEASED + ";";

    private record Edit(String type, String method, String before, String after) {}
    private static final List<Edit> EDITS = List.of(
        new Edit("org.apache.kafka.server.ServerSocketFactory$KafkaServerSocketFactory", "openServerSocket",
                 "$2 = moldau.Node.withPort($2);", null),
        new Edit("org.apache.kafka.common.test.KafkaClusterTestKit", "startup", null, "moldau.Node.awaitRegistered($0.controllers);"),
        new Edit("org.apache.kafka.common.test.KafkaClusterTestKit", "close", "moldau.Node.killAll($0.controllers, $0.brokers);", null),
        // Admin.close() sometimes drops the preceding call (findings/kafka-admin-close-drops-a-call.sh).
        new Edit("org.apache.kafka.clients.admin.KafkaAdminClient$AdminClientRunnable", "threadShouldExit", "$0.drainNewCalls();", null),
        // The test kits enable unreleased versions. Moldau supports only released versions.
        new Edit("org.apache.kafka.server.common.MetadataVersion", "latestTesting", null, RETURN_RELEASED),
        new Edit("org.apache.kafka.common.test.api.ClusterConfig", "metadataVersion", null, RETURN_RELEASED),
        new Edit("org.apache.kafka.common.message.ApiMessageType", "highestSupportedVersion", "$1 = false;", null),
        new Edit("org.apache.kafka.test.TestSslUtils", "generateKeyPair", "if ($1.equals(\"RSA\")) return moldau.Agent.rsaKeys();", null));

    private static final List<KeyPair> RSA_KEYS = new ArrayList<>();
    private static int rsaKeysInTest;

    static synchronized void beginTest() { rsaKeysInTest = 0; }

    /** Reuses keys across tests, since key generation would dominate their run time. Keys within a test are distinct. */
    public static synchronized KeyPair rsaKeys() throws GeneralSecurityException {
        if (rsaKeysInTest == RSA_KEYS.size()) {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(2048);
            RSA_KEYS.add(generator.generateKeyPair());
        }
        return RSA_KEYS.get(rsaKeysInTest++);
    }

    public static void premain(String arguments, Instrumentation instrumentation) {
        instrumentation.addTransformer(new Agent());
    }

    @Override
    public byte[] transform(ClassLoader loader, String path, Class<?> redefined, ProtectionDomain domain, byte[] bytes) {
        String name = path == null ? "" : path.replace('/', '.');
        if (!REPLACEABLE.contains(name) && EDITS.stream().noneMatch(edit -> edit.type.equals(name))) return null;
        try {
            CtClass type = new ClassPool(true).makeClass(new ByteArrayInputStream(bytes));
            for (Edit edit : EDITS) {
                if (!edit.type.equals(name)) continue;
                if (edit.before != null) type.getDeclaredMethod(edit.method).insertBefore(edit.before);
                if (edit.after != null) type.getDeclaredMethod(edit.method).insertAfter(edit.after);
            }
            if (REPLACEABLE.contains(name)) makeReplaceable(type);
            return type.toBytecode();
        } catch (Throwable error) {  // the JVM would ignore it, and the tests would run against Kafka
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        }
    }

    private static void makeReplaceable(CtClass type) throws CannotCompileException {
        type.addField(CtField.make("public Object standIn;", type));
        String name = type.getSimpleName();
        boolean isServer = type.getPackageName().equals("kafka.server") && name.endsWith("Server");
        for (CtMethod method : type.getDeclaredMethods()) {
            if (!Modifier.isPublic(method.getModifiers()) || Modifier.isStatic(method.getModifiers())) continue;
            if (method.getName().contains("$") || isServer && PASS_THROUGH.contains(method.getName())) continue;
            method.insertBefore("if (standIn != null) return ($r) moldau.StandIn.call(standIn, \"%s\", \"%s\", $args, $type);"
                .formatted(name, method.getName()));
        }
        if (isServer && !name.equals("SharedServer"))
            type.getDeclaredConstructors()[0].insertAfter("standIn = moldau.Servers.standIn($0);");
    }
}
