// Converts the test kit's node config into Moldau's server.properties. Adds the information that Kafka obtains by
// sharing a JVM with the test: ports, voter addresses, and the JAAS file. README.md lists the other changes.
package moldau;

import java.net.InetAddress;
import java.util.*;
import java.util.stream.Collectors;
import javax.security.auth.login.*;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.*;

final class Settings {
    private static final Map<String, String> LOGIN_MODULES = Map.of("PLAIN", "PlainLoginModule", "GSSAPI", "Krb5LoginModule",
        "SCRAM-SHA-256", "ScramLoginModule", "SCRAM-SHA-512", "ScramLoginModule", "OAUTHBEARER", "OAuthBearerLoginModule");

    /** Starts the relays that these settings rely on, and adds them to `relays`. */
    static Properties of(Node node, Set<String> roles, List<LoginRelay> relays) throws Exception {
        Properties settings = new Properties();
        node.config.originals().forEach((key, value) -> { if (value != null) settings.put(key, stringify(value)); });
        settings.put("process.roles", String.join(",", roles));
        if (!settings.containsKey("log.dir")) settings.putIfAbsent("log.dirs", node.config.metadataLogDir());  // not /tmp/kafka-logs
        if (settings.remove("group.share.persister.class.name", ""))  // Moldau always persists share group state
            for (String key : List.of("replication.factor", "min.isr", "num.partitions"))
                settings.putIfAbsent("share.coordinator.state.topic." + key, "1");
        String voters = node.shared.controllerQuorumVotersFuture().get().entrySet().stream()
            .map(voter -> voter.getKey() + "@" + voter.getValue().getHostString() + ":" + voter.getValue().getPort())
            .collect(Collectors.joining(","));
        if (!voters.isEmpty()) settings.put("controller.quorum.voters", voters);

        List<Endpoint> listeners = new ArrayList<>(scala.jdk.javaapi.CollectionConverters.asJava(node.config.listeners()));
        if (!roles.contains("broker")) {
            listeners.removeIf(listener -> !node.config.controllerListenerNames().contains(listener.listener()));
            if (node.config.processRoles().size() > 1) settings.remove("advertised.listeners");
        }
        Map<String, Integer> bound = new HashMap<>(node.ports);
        if (settings.containsKey("principal.builder.class") && listeners.stream().allMatch(Settings::isPlaintext))
            replacePrincipalBuilder(node, settings, listeners, bound, relays);
        settings.put("listeners", withPorts(listeners.stream().map(each -> each.listener() + "://"
            + Objects.toString(each.host(), "") + ":0").collect(Collectors.joining(",")), bound));
        settings.computeIfPresent("advertised.listeners", (key, value) -> withPorts((String) value, node.ports));

        Set<String> names = new HashSet<>(node.ports.keySet());
        names.addAll(node.config.controllerListenerNames());
        for (String name : names) addJaasConfigs(settings, name.toLowerCase(Locale.ROOT));
        for (String key : new TreeSet<>(settings.stringPropertyNames()))
            for (String value : settings.getProperty(key).split(","))
                if (isTestClass(value.trim())) throw new StandIn.NeedsInternals("a custom class in " + key);
        return settings;
    }

    private static String stringify(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof Class<?> type) return type.getName();
        return value instanceof List ? ConfigDef.convertToString(value, ConfigDef.Type.LIST) : value.toString();
    }

    private static boolean isPlaintext(Endpoint listener) { return listener.securityProtocol() == SecurityProtocol.PLAINTEXT; }

    private static String withPorts(String listeners, Map<String, Integer> ports) {
        return Arrays.stream(listeners.split(",")).map(each -> each.replaceFirst(":0$", ":" + ports.get(each.trim().split(":")[0])))
            .collect(Collectors.joining(","));
    }

    private static boolean isTestClass(String name) {
        var file = name.matches("\\w+(\\.[\\w$]+)+") ? ClassLoader.getSystemResource(name.replace('.', '/') + ".class") : null;
        return file != null && file.getPath().matches(".*-test(-fixtures)?\\.jar!.*");
    }

    /** Converts a listener's JAAS file entries to the equivalent sasl.jaas.config keys (KIP-226). */
    private static void addJaasConfigs(Properties settings, String listener) {
        if (System.getProperty("java.security.auth.login.config") == null) return;
        AppConfigurationEntry[] entries = Configuration.getConfiguration().getAppConfigurationEntry(listener + ".KafkaServer");
        if (entries == null) entries = Configuration.getConfiguration().getAppConfigurationEntry("KafkaServer");
        for (AppConfigurationEntry entry : entries == null ? new AppConfigurationEntry[0] : entries) {
            String options = entry.getOptions().entrySet().stream().map(each -> " " + each.getKey() + "=\"" + each.getValue() + "\"")
                .collect(Collectors.joining());
            LOGIN_MODULES.forEach((mechanism, module) -> {
                if (entry.getLoginModuleName().endsWith(module))
                    settings.putIfAbsent("listener.name." + listener + "." + mechanism.toLowerCase(Locale.ROOT) + ".sasl.jaas.config",
                                         entry.getLoginModuleName() + " required" + options + ";");
            });
        }
    }

    /**
     * The authorization tests use a custom principal builder that maps each plaintext listener to a user. Here it only
     * supplies that mapping: a super user's listener stays anonymous, and a client listener gets an authenticating
     * relay. If neither is possible, principal.builder.class is left in place.
     */
    private static void replacePrincipalBuilder(Node node, Properties settings, List<Endpoint> listeners, Map<String, Integer> bound,
                                                List<LoginRelay> relays) throws Exception {
        var builder = (KafkaPrincipalBuilder) Class.forName(settings.getProperty("principal.builder.class")).getConstructor().newInstance();
        String superUsers = settings.getProperty("super.users", "");
        for (Endpoint listener : listeners) {
            String name = listener.listener(), prefix = "listener.name." + name.toLowerCase(Locale.ROOT) + ".";
            KafkaPrincipal user = builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), name));
            if (List.of(superUsers.split(";")).contains(user.toString())) continue;
            if (node.config.controllerListenerNames().contains(name) || name.equals(node.config.interBrokerListenerName().value())) return;
            settings.put("listener.security.protocol.map",
                         settings.getProperty("listener.security.protocol.map").replace(name + ":PLAINTEXT", name + ":SASL_PLAINTEXT"));
            settings.put(prefix + "sasl.enabled.mechanisms", "PLAIN");
            settings.put(prefix + "plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required user_"
                + user.getName() + "=\"" + LoginRelay.PASSWORD + "\";");
            bound.put(name, Node.newPort());
            relays.add(new LoginRelay(node.ports.get(name), bound.get(name), user.getName()));
        }
        settings.put("super.users", superUsers + ";User:ANONYMOUS");
        settings.remove("principal.builder.class");
    }
}
