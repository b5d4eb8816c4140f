#include "metadata/config/load_node_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/config/config_tables.h"
#include "metadata/config/java_classes.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::metadata {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr std::string_view minimal = "process.roles=broker,controller\nnode.id=1\n";

result<LoadedConfig, ConfigErrors> load(std::string_view extra_lines, std::vector<std::string> overrides = {},
                                        bool strict = false) {
  static std::string text;
  text = std::string(minimal) + std::string(extra_lines);
  return load_node_config(
      {.file_name = "f.properties", .file_bytes = text, .overrides = std::move(overrides), .strict = strict});
}

std::string errors_of(const result<LoadedConfig, ConfigErrors>& loaded) {
  return loaded ? "none" : fmt::format("{}", fmt::join(loaded.error(), "\n"));
}

std::string warnings_of(const result<LoadedConfig, ConfigErrors>& loaded) {
  return loaded ? fmt::format("{}", fmt::join(loaded->warnings, "\n")) : errors_of(loaded);
}

TEST(LoadNodeConfig, defaults_to_standalone_node_on_loopback) {
  const auto loaded = load_node_config({});
  ASSERT_TRUE(loaded) << errors_of(loaded);
  const auto& node = loaded->node;
  EXPECT_EQ(node.node_id, NodeId(1));
  EXPECT_THAT(node.network.listeners, ElementsAre(ListenerEndpoint{"PLAINTEXT", "127.0.0.1", 9092}));
  EXPECT_EQ(node.network.advertised_listeners, node.network.listeners);
  EXPECT_THAT(node.network.controller_listeners, IsEmpty());
  EXPECT_THAT(node.logs.log_dirs, ElementsAre("./moldau-data"));
  EXPECT_EQ(node.logs.metadata_log_dir, "./moldau-data");
  EXPECT_EQ(node.groups.offsets_topic_replication_factor, 1);
  EXPECT_EQ(node.transactions.transaction_state_log_min_isr, 1);
  EXPECT_EQ(node.extensions.http_port, 9644);
  EXPECT_EQ(node.topic_defaults, TopicConfig{}) << "the struct defaults must match the schema";
  EXPECT_THAT(loaded->warnings, IsEmpty());
}

TEST(LoadNodeConfig, struct_defaults_match_schema) {
  const auto loaded = load("");
  ASSERT_TRUE(loaded) << errors_of(loaded);
  const auto& node = loaded->node;
  const NetworkConfig network;
  EXPECT_EQ(node.network.socket_send_buffer_bytes, network.socket_send_buffer_bytes);
  EXPECT_EQ(node.network.socket_request_max_bytes, network.socket_request_max_bytes);
  EXPECT_EQ(node.network.connections_max_idle_ms, network.connections_max_idle_ms);
  EXPECT_EQ(node.network.max_request_partition_size_limit, network.max_request_partition_size_limit);
  const LogDirsConfig logs;
  EXPECT_EQ(node.logs.log_retention_check_interval_ms, logs.log_retention_check_interval_ms);
  const QuorumConfig quorum;
  EXPECT_EQ(node.quorum.metadata_log_max_record_bytes_between_snapshots,
            quorum.metadata_log_max_record_bytes_between_snapshots);
  EXPECT_EQ(node.quorum.broker_session_timeout_ms, quorum.broker_session_timeout_ms);
  const GroupsConfig groups;
  EXPECT_EQ(node.groups.group_initial_rebalance_delay_ms, groups.group_initial_rebalance_delay_ms);
  EXPECT_EQ(node.groups.offsets_retention_ms, groups.offsets_retention_ms);
  EXPECT_EQ(node.groups.offsets_topic_replication_factor, 3) << "Kafka's default applies with a config file";
  const TransactionsConfig transactions;
  EXPECT_EQ(node.transactions.transaction_max_timeout_ms, transactions.transaction_max_timeout_ms);
  EXPECT_EQ(node.transactions.transactional_id_expiration_ms, transactions.transactional_id_expiration_ms);
}

TEST(LoadNodeConfig, accepts_kafka_combined_mode_sample_config) {
  const auto loaded = load(
      "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
      "inter.broker.listener.name=PLAINTEXT\n"
      "advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
      "controller.listener.names=CONTROLLER\n"
      "controller.quorum.bootstrap.servers=localhost:9093\n"
      "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_"
      "PLAINTEXT,"
      "SASL_SSL:SASL_SSL\n"
      "num.network.threads=3\nlog.dirs=/tmp/kraft-combined-logs\nlog.retention.hours=168\n");
  ASSERT_TRUE(loaded) << errors_of(loaded);
  EXPECT_THAT(loaded->node.network.listeners, ElementsAre(ListenerEndpoint{"PLAINTEXT", "localhost", 9092}));
  EXPECT_THAT(loaded->node.network.controller_listeners,
              ElementsAre(ListenerEndpoint{"CONTROLLER", "localhost", 9093}));
  EXPECT_EQ(loaded->node.network.advertised_listeners.size(), 1U);
}

TEST(LoadNodeConfig, override_takes_precedence_over_file) {
  EXPECT_EQ(load("num.partitions=2\n", {"num.partitions=3", "num.partitions = 4"})->node.topics.num_partitions, 4);
  EXPECT_THAT(errors_of(load("", {"num.partitions"})), HasSubstr("KEY=VALUE"));
}

// With Kafka's default replication factor of 3, a single broker cannot create __consumer_offsets, so no group could
// commit offsets.
TEST(LoadNodeConfig, warns_about_unsatisfiable_internal_topic_replication_factor) {
  EXPECT_THAT(warnings_of(load("")), HasSubstr("set offsets.topic.replication.factor=1"));
  EXPECT_THAT(warnings_of(load("")), HasSubstr("set share.coordinator.state.topic.replication.factor=1"));
  EXPECT_THAT(warnings_of(load("offsets.topic.replication.factor=1\n")), Not(HasSubstr("offsets.topic")));
}

TEST(LoadNodeConfig, unknown_key_gets_suggestion_and_fails_in_strict_mode) {
  EXPECT_THAT(warnings_of(load("log.retention.hour=1\n")),
              HasSubstr("f.properties:3: unknown key log.retention.hour; did you mean log.retention.hours?"));
  EXPECT_FALSE(load("log.retention.hour=1\n", {}, true));
  EXPECT_THAT(warnings_of(load("zookeeper.connect=localhost:2181\n")), HasSubstr("KRaft"));
  EXPECT_THAT(warnings_of(load("leader.replication.throttled.rate=5\n")), HasSubstr("can only be set dynamically"));
}

TEST(LoadNodeConfig, reports_all_invalid_values_with_line_numbers) {
  const auto loaded = load("num.partitions=0\nlog.segment.bytes=many\n");
  ASSERT_FALSE(loaded);
  EXPECT_THAT(loaded.error(),
              ElementsAre(HasSubstr("f.properties:4: Invalid value many for configuration log.segment.bytes"),
                          HasSubstr("f.properties:3: Invalid value 0 for configuration num.partitions")));
}

TEST(LoadNodeConfig, socket_buffer_size_must_be_positive_or_os_default) {
  EXPECT_TRUE(load("socket.send.buffer.bytes=-1\nsocket.receive.buffer.bytes=-1\n"));
  EXPECT_THAT(errors_of(load("socket.send.buffer.bytes=0\n")), HasSubstr("socket.send.buffer.bytes: 0"));
  EXPECT_THAT(errors_of(load("socket.receive.buffer.bytes=-2\n")), HasSubstr("at least 1, or -1"));
}

TEST(LoadNodeConfig, rejects_custom_java_class_with_any_prefix) {
  int count = 0;
  for (const ConfigKey& key : config_keys(ConfigTable::broker)) {
    constexpr std::string_view endings[] = {".class", ".class.name", ".assignors", ".reporters", ".providers"};
    if (std::ranges::none_of(endings, [&](std::string_view end) { return key.name.ends_with(end); })) continue;
    ++count;
    for (const std::string_view prefix : {"", "listener.name.outer.", "listener.name.outer.scram-sha-512."})
      EXPECT_THAT(errors_of(load(fmt::format("{}{}=com.example.Own\n", prefix, key.name))),
                  HasSubstr(fmt::format("f.properties:3: {}{}: com.example.Own is not supported", prefix, key.name)));
  }
  EXPECT_EQ(count, 25);
  EXPECT_THAT(errors_of(load("metric.reporters=org.apache.kafka.common.metrics.JmxReporter, io.confluent.Reporter\n")),
              HasSubstr("io.confluent.Reporter is not supported"));
  EXPECT_THAT(errors_of(load("replica.selector.class=com.example.LeaderSelector\n")),
              HasSubstr("cannot load Java classes"));
}

TEST(LoadNodeConfig, built_in_java_classes_work) {
  const auto loaded = load(
      "group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform\n"
      "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\nmetric.reporters=\n"
      "ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory\n");
  ASSERT_TRUE(loaded) << errors_of(loaded);
  EXPECT_THAT(loaded->node.groups.consumer.assignors, ElementsAre("range", "uniform"));
  EXPECT_TRUE(loaded->node.replication.selects_by_rack);
  for (const ConfigKey& key : config_keys(ConfigTable::broker))
    EXPECT_TRUE(check_java_classes(key.name, key.default_value.value_or(""))) << key.name;
}

// Unused security configs are often left over from another environment or a template. Apache Kafka accepts them, so
// they must not be errors.
TEST(LoadNodeConfig, warns_about_unused_security_configs) {
  for (const std::string_view line :
       {"ssl.keystore.location=/k\n", "ssl.client.auth=required\n", "sasl.enabled.mechanisms=PLAIN\n",
        "sasl.mechanism.inter.broker.protocol=PLAIN\n", "ssl.endpoint.identification.algorithm=\n",
        "delegation.token.secret.key=x\n", "connections.max.reauth.ms=1000\n", "super.users=User:admin\n",
        "allow.everyone.if.no.acl.found=false\n", "listener.name.plaintext.ssl.key.password=x\n"}) {
    const auto loaded = load(line);
    ASSERT_TRUE(loaded) << errors_of(loaded);
    const std::string key(line.substr(0, line.find('=')));
    EXPECT_THAT(loaded->warnings, Contains(HasSubstr(key + " has no effect"))) << line;
  }
}

TEST(LoadNodeConfig, parses_tls_listeners) {
  const auto loaded = load(
      "listeners=SSL://localhost:9092,INNER://localhost:9093,CONTROLLER://localhost:9094\n"
      "listener.security.protocol.map=SSL:SSL,INNER:PLAINTEXT,CONTROLLER:ssl\ncontroller.listener.names=CONTROLLER\n"
      "security.inter.broker.protocol=SSL\nssl.keystore.location=/k\n");
  ASSERT_TRUE(loaded) << errors_of(loaded);
  const NetworkConfig& network = loaded->node.network;
  EXPECT_THAT(network.listeners, ElementsAre(ListenerEndpoint{"SSL", "localhost", 9092, SecurityProtocol::ssl},
                                             ListenerEndpoint{"INNER", "localhost", 9093}));
  EXPECT_EQ(network.inter_broker_listener_name, "SSL");
  EXPECT_EQ(network.controller_protocol, SecurityProtocol::ssl);
  EXPECT_THAT(loaded->warnings, Not(Contains(HasSubstr("has no effect"))));
  EXPECT_THAT(errors_of(load("security.inter.broker.protocol=SSL\n")), HasSubstr("advertised listeners"));
}

TEST(LoadNodeConfig, parses_authorizer_super_users) {
  const std::string standard = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
  const auto loaded = load(standard +
                           "super.users= User:admin; ;User:CN=broker,O=moldau \n"
                           "allow.everyone.if.no.acl.found=True\n");
  ASSERT_TRUE(loaded) << errors_of(loaded);
  EXPECT_THAT(loaded->warnings, Not(Contains(HasSubstr("super.users"))));
  EXPECT_THAT(loaded->node.authorizer->super_users, ElementsAre("User:admin", "User:CN=broker,O=moldau"));
  EXPECT_TRUE(loaded->node.authorizer->allow_everyone_if_no_acl_found);
  EXPECT_FALSE(load("")->node.authorizer);

  EXPECT_THAT(errors_of(load(standard + "super.users=admin\n")), HasSubstr("write User:admin"));
  EXPECT_THAT(errors_of(load(standard + "super.users=User:a,User:b\n")), HasSubstr("semicolons"));
  EXPECT_THAT(errors_of(load("authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n")),
              HasSubstr("StandardAuthorizer"));
}

TEST(LoadNodeConfig, accepts_security_configs_with_default_values) {
  const auto loaded = load("ssl.client.auth=none\nauthorizer.class.name=\nsasl.enabled.mechanisms=GSSAPI\n");
  EXPECT_TRUE(loaded) << errors_of(loaded);
}

TEST(LoadNodeConfig, rejects_unsupported_configs) {
  EXPECT_THAT(errors_of(load("config.providers=file\n")), HasSubstr("config.providers"));
}

TEST(LoadNodeConfig, controller_must_be_a_quorum_voter) {
  EXPECT_TRUE(load("", {"process.roles=controller, broker"}));
  EXPECT_TRUE(load("controller.quorum.voters=1@a:1,2@b:2\n"));
  EXPECT_THAT(errors_of(load("controller.quorum.voters=2@b:2\n")), HasSubstr("must be among the voters"));
  EXPECT_TRUE(load("controller.quorum.voters=1@localhost:9093\n"));
  EXPECT_THAT(errors_of(load_node_config({.file_name = "f", .file_bytes = "num.partitions=1\n"})),
              HasSubstr("Missing configuration node.id"));
}

TEST(LoadNodeConfig, supports_broker_only_and_controller_only_roles) {
  constexpr std::string_view as_broker =
      "controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=c1:9093,c2:9093\n";
  const auto broker = load(as_broker, {"process.roles=broker"});
  ASSERT_TRUE(broker) << errors_of(broker);
  EXPECT_TRUE(broker->node.is_broker);
  EXPECT_FALSE(broker->node.is_controller);
  EXPECT_THAT(errors_of(load("controller.listener.names=CONTROLLER\n", {"process.roles=broker"})),
              HasSubstr("controller.quorum.bootstrap.servers=HOST:PORT"));
  EXPECT_THAT(errors_of(load("", {"process.roles=broker"})), HasSubstr("controller.listener.names"));

  constexpr std::string_view as_controller = "listeners=CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n";
  const auto controller = load(as_controller, {"process.roles=controller"});
  ASSERT_TRUE(controller) << errors_of(controller);
  EXPECT_FALSE(controller->node.is_broker);
  EXPECT_THAT(errors_of(load("listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n",
                             {"process.roles=controller"})),
              HasSubstr("PLAINTEXT is a broker listener"));
}

TEST(LoadNodeConfig, node_id_and_broker_id_must_match) {
  EXPECT_EQ(load("broker.id=1\n")->static_config.at("broker.id"), "1");
  EXPECT_EQ(load("")->static_config.at("broker.id"), "1");
  EXPECT_THAT(errors_of(load("broker.id=2\n")), HasSubstr("broker.id is 2"));
}

TEST(LoadNodeConfig, validates_listeners_like_kafka) {
  const auto errors_for = [](std::string_view lines) { return errors_of(load(lines)); };
  EXPECT_THAT(errors_for("listeners=PLAINTEXT://:9092,PLAINTEXT://:9093\n"), HasSubstr("duplicate listener name"));
  EXPECT_THAT(errors_for("listeners=A://:1,B://:1\nlistener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT\n"),
              HasSubstr("share port 1"));
  EXPECT_THAT(errors_for("listeners=A://:1\n"), HasSubstr("add A:PLAINTEXT"));
  EXPECT_THAT(errors_for("listeners=localhost:9092\n"), HasSubstr("NAME://HOST:PORT"));
  EXPECT_THAT(errors_for("listeners=PLAINTEXT://x:70000\n"), HasSubstr("65535"));
  EXPECT_THAT(errors_for("listeners=PLAINTEXT://0.0.0.0:9092\n"), HasSubstr("0.0.0.0"));
  EXPECT_THAT(errors_for("listeners=PLAINTEXT://:9092\nadvertised.listeners=OTHER://h:1\n"), HasSubstr("OTHER"));
  EXPECT_THAT(errors_for("controller.listener.names=CONTROLLER\n"), HasSubstr("CONTROLLER is not in listeners"));
  EXPECT_THAT(errors_for("listeners=CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n"),
              HasSubstr("at least one broker listener"));
  EXPECT_THAT(errors_for("listeners=IN://:1\nlistener.security.protocol.map=IN:PLAINTEXT\n"),
              HasSubstr("inter.broker.listener.name"));
  const auto both = load(
      "listeners=A://127.0.0.1:1,B://[::1]:1\nlistener.security.protocol.map=a:plaintext,B:PLAINTEXT\n"
      "inter.broker.listener.name=a\n");
  EXPECT_TRUE(both) << errors_of(both);
  EXPECT_EQ(load("listeners=PLAINTEXT://:9092\n")->node.network.advertised_listeners[0].host, "localhost");
}

TEST(LoadNodeConfig, map_configs_allow_trailing_comma) {
  const auto loaded =
      load("listener.security.protocol.map=PLAINTEXT:PLAINTEXT, \nmax.connections.per.ip.overrides=10.0.0.1:5,\n");
  EXPECT_TRUE(loaded) << errors_of(loaded);
  EXPECT_THAT(errors_of(load("listener.security.protocol.map=,PLAINTEXT:PLAINTEXT\n")), HasSubstr("LISTENER:PROTOCOL"));
}

TEST(LoadNodeConfig, rejects_duplicate_log_directory) {
  EXPECT_THAT(errors_of(load("log.dirs=/a,/b, /a\n")), HasSubstr("log.dirs lists /a twice: remove the duplicate"));
  EXPECT_THAT(errors_of(load("log.dir=/a,/a\n")), HasSubstr("log.dir lists /a twice"));
  EXPECT_EQ(load("log.dirs=/a,/b\n")->node.logs.log_dirs.size(), 2u);
}

TEST(LoadNodeConfig, cordoned_directories_must_be_log_directories) {
  EXPECT_THAT(errors_of(load("log.dirs=/a,/b\ncordoned.log.dirs=/b,/c,/d\n")), HasSubstr("Missing entries : /c, /d"));
  EXPECT_THAT(errors_of(load("log.dirs=/a,/b\ncordoned.log.dirs=*,/a\n")), HasSubstr("must not contain other values"));
  EXPECT_TRUE(load("log.dirs=/a,/b\ncordoned.log.dirs=*\n"));
  EXPECT_TRUE(load("log.dir=/a\ncordoned.log.dirs=/a\n"));
}

TEST(LoadNodeConfig, enforces_cross_key_constraints) {
  const auto errors_for = [](std::string_view lines) { return errors_of(load(lines)); };
  EXPECT_THAT(errors_for("replica.fetch.wait.max.ms=40000\n"), HasSubstr("replica.socket.timeout.ms"));
  EXPECT_THAT(errors_for("group.consumer.session.timeout.ms=70000\n"),
              HasSubstr("group.consumer.max.session.timeout.ms"));
  EXPECT_THAT(errors_for("log.retention.ms=0\n"), HasSubstr("log.retention.ms"));
  EXPECT_THAT(errors_for("log.cleaner.threads=200\n"), HasSubstr("log.cleaner.dedupe.buffer.size"));
  EXPECT_THAT(errors_for("queued.max.request.bytes=1\n"), HasSubstr("socket.request.max.bytes"));
  EXPECT_THAT(errors_for("max.connections.per.ip=0\n"), HasSubstr("max.connections.per.ip.overrides"));
  EXPECT_THAT(errors_for("broker.heartbeat.interval.ms=5000\n"), HasSubstr("broker.session.timeout.ms"));
  EXPECT_THAT(errors_for("max.connections.per.ip=0\nmax.connections.per.ip.overrides=127.0.0.1:5\n"), "none");
}

TEST(LoadNodeConfig, synonym_with_finer_time_unit_takes_precedence) {
  EXPECT_EQ(load("log.retention.hours=1\nlog.retention.minutes=2\n")->node.topic_defaults.retention_ms, 120000);
  EXPECT_EQ(load("log.retention.hours=1\nlog.retention.ms=7\n")->node.topic_defaults.retention_ms, 7);
  EXPECT_EQ(load("log.retention.hours=-5\n")->node.topic_defaults.retention_ms, -1);
  EXPECT_EQ(load("log.roll.hours=2\n")->node.topic_defaults.segment_ms, 7200000);
  EXPECT_EQ(load("log.flush.scheduler.interval.ms=9\n")->node.topic_defaults.flush_ms, 9);
}

TEST(LoadNodeConfig, parses_moldau_specific_keys) {
  EXPECT_EQ(load("moldau.http.listener=\n")->node.extensions.http_port, std::nullopt);
  EXPECT_EQ(load("moldau.http.listener=[::1]:80\n")->node.extensions.http_host, "::1");
  EXPECT_FALSE(load("moldau.http.listener=80\n"));
  EXPECT_EQ(load("moldau.shards=3\n")->node.extensions.shards, 3);
  EXPECT_FALSE(load("moldau.shards=0\n"));
}

TEST(LoadNodeConfig, error_messages_omit_secrets) {
  EXPECT_THAT(errors_of(load("ssl.key.password=hunter2\n")), Not(HasSubstr("hunter2")));
}

TEST(TopicConfig, valid_overrides_replace_broker_defaults_and_invalid_ones_are_ignored) {
  const ConfigMap broker = {{"log.retention.hours", "1"}, {"compression.type", "lz4"}};
  const auto defaults = topic_defaults(broker);
  const auto config = topic_config(defaults, {{"retention.ms", "5"},
                                              {"cleanup.policy", "compact"},
                                              {"internal.segment.bytes", "100"},
                                              {"segment.bytes", "7"},
                                              {"no.such.key", "x"}});
  EXPECT_EQ(defaults.retention_ms, 3600000);
  EXPECT_EQ(config.retention_ms, 5);
  EXPECT_TRUE(config.cleanup_compact);
  EXPECT_FALSE(config.cleanup_delete);
  EXPECT_EQ(config.compression_type, protocol::Codec::lz4);
  EXPECT_EQ(config.segment_bytes, 1073741824) << "7 is below the minimum for segment.bytes";
  EXPECT_EQ(config.effective_segment_bytes(), 100);
}

TEST(EffectiveBrokerConfig, dynamic_value_hides_lower_precedence_synonyms) {
  const ConfigMap static_config = {{"log.retention.hours", "100"}, {"message.max.bytes", "1"}};
  const auto config = effective_broker_config(static_config, {{"log.retention.ms", "5"}, {"message.max.bytes", "2"}},
                                              {{"message.max.bytes", "3"}, {"num.io.threads", "nonsense"}});
  EXPECT_EQ(config, (ConfigMap{{"log.retention.ms", "5"}, {"message.max.bytes", "3"}}));
}

TEST(EffectiveBrokerConfig, listener_override_does_not_affect_other_listeners) {
  const ConfigMap per_broker = {{"listener.name.outer.ssl.keystore.location", "/outer"}};
  EXPECT_EQ(effective_broker_config({{"ssl.keystore.location", "/all"}}, {}, per_broker),
            (ConfigMap{{"listener.name.outer.ssl.keystore.location", "/outer"}, {"ssl.keystore.location", "/all"}}));
}

}  // namespace
}  // namespace moldau::metadata
