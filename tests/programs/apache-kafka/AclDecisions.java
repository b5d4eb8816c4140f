import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/**
 * Runs Apache Kafka's StandardAuthorizer on random cases and prints its decisions: one hex digit per ACL set, with one
 * bit for each of four requests. src/security/acl/acl_decisions_test.cc generates the same cases; keep both in sync.
 */
public class AclDecisions {
    static final int SETS = 10_000;
    static final String[] NAMES = {"*", "a", "ab", "abc", "abd", "b", "ba", "orders", "orders-eu", "order", "o", "z"};
    static final String[] PRINCIPALS = {"User:*", "User:alice", "User:bob", "Group:alice", "User:CN=bob:x,O=y"};
    static final String[] HOSTS = {"*", "*", "10.0.0.1", "10.0.0.0/30", "10.0.0.2/31", "0:0:0:0:0:0:0:1", "0:0:0:0:0:0:0:0/127", "host"};
    static final String[] CLIENTS = {"10.0.0.1", "10.0.0.3", "10.0.0.9", "0:0:0:0:0:0:0:1"};

    /** Knuth's linear congruential generator. */
    static long state;

    static int draw(int bound) {
        state = state * 6364136223846793005L + 1442695040888963407L;
        return (int) ((state >>> 33) % bound);
    }

    static String draw(String[] choices) {
        return choices[draw(choices.length)];
    }

    static AclOperation operation() {
        return AclOperation.fromCode((byte) (3 + draw(10)));
    }

    static ResourceType type() {
        return ResourceType.fromCode((byte) (2 + draw(2)));
    }

    public static void main(String[] args) throws Exception {
        Metrics metrics = new Metrics();
        for (int set = 0; set < SETS; ++set) {
            state = set;
            StandardAuthorizer authorizer = new StandardAuthorizer();
            authorizer.withPluginMetrics(new PluginMetricsImpl(metrics, Map.of("set", "" + set)));
            authorizer.configure(Map.of("super.users", draw(4) == 0 ? "User:bob; Group:x" : "",
                "allow.everyone.if.no.acl.found", draw(4) == 0 ? "true" : "false"));
            Set<StandardAcl> known = new HashSet<>();
            for (int count = draw(12); count > 0; --count) {
                AclPermissionType permission = draw(3) == 0 ? AclPermissionType.DENY : AclPermissionType.ALLOW;
                String principal = draw(PRINCIPALS);
                AclOperation operation = draw(3) == 0 ? AclOperation.ALL : operation();
                PatternType pattern = draw(2) == 0 ? PatternType.LITERAL : PatternType.PREFIXED;
                String name = draw(NAMES);
                String host = draw(HOSTS);
                StandardAcl acl = new StandardAcl(type(), name, pattern, principal, host, operation, permission);
                if (known.add(acl)) authorizer.addAcl(Uuid.randomUuid(), acl);
            }
            authorizer.completeInitialLoad();
            int decisions = 0;
            for (int request = 0; request < 4; ++request) {
                String principal = draw(PRINCIPALS);
                if (principal.equals("User:*")) principal = "User:carol";
                Context context = new Context(principal, InetAddress.getByName(draw(CLIENTS)));
                AclOperation operation = operation();
                ResourceType type = type();
                String name = draw(NAMES);
                AuthorizationResult result = request == 3
                    ? authorizer.authorizeByResourceType(context, operation, type)
                    : authorizer.authorize(context, List.of(new Action(operation, new ResourcePattern(type, name, PatternType.LITERAL), 1, true, true))).get(0);
                if (result == AuthorizationResult.ALLOWED) decisions |= 1 << request;
            }
            System.out.print(Integer.toHexString(decisions) + (set % 100 == 99 ? "\n" : ""));
        }
    }

    record Context(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        Context(String principal, InetAddress address) {
            this(new KafkaPrincipal(principal.substring(0, principal.indexOf(':')), principal.substring(principal.indexOf(':') + 1)), address);
        }
        public String listenerName() { return "PLAINTEXT"; }
        public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
        public int requestType() { return 0; }
        public int requestVersion() { return 0; }
        public String clientId() { return ""; }
        public int correlationId() { return 0; }
    }
}
