// Tests for dynamic listener reconfiguration (KIP-226).
#include <gmock/gmock.h>

#include "client/connection.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "security/sasl/jaas.h"
#include "security/tls/certificates_for_test.h"
#include "server/cluster_for_test.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

using runtime::task;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using SettingChanges = std::vector<std::pair<std::string, std::optional<std::string>>>;

const std::string inner_listener = "PLAINTEXT://10.0.0.1:9092";
const std::string protocol_map_key = "listener.security.protocol.map";

SettingChanges with_outer(int port, const std::string& protocol = "PLAINTEXT",
                          const std::string& inner = inner_listener) {
  return {{"listeners", fmt::format("{},OUTER://10.0.0.1:{}", inner, port)},
          {protocol_map_key, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTER:" + protocol}};
}

std::string plain_jaas(std::string_view options) {
  return fmt::format("org.apache.kafka.common.security.plain.PlainLoginModule required {};", options);
}

// Connections to the nodes of a TestCluster, by address.
class ListenerClient {
 public:
  using Connection = std::shared_ptr<client::BrokerConnection>;

  explicit ListenerClient(runtime::Environment& environment) : environment_(environment) {}

  // Returns null on failure.
  task<Connection> open(runtime::Address address, client::Security security = {}) {
    client::ConnectionOptions options;
    options.security = std::make_shared<const client::Security>(std::move(security));
    auto opened = co_await client::BrokerConnection::open(environment_, readers_, std::move(address), options);
    if (!opened) co_return nullptr;
    co_return connections_.emplace_back(*std::move(opened));
  }

  task<bool> is_served(Connection connection) {
    if (connection == nullptr) co_return false;
    const auto response = co_await connection->call<protocol::MetadataResponse>(protocol::MetadataRequest{});
    co_return response.has_value();
  }
  task<bool> is_served(uint16_t port, client::Security security = {}) {
    co_return co_await is_served(co_await open({"10.0.0.1", port}, std::move(security)));
  }
  task<bool> can_authenticate(uint16_t port, std::string password) {
    const auto login = sasl::parse_jaas_config(plain_jaas(fmt::format("username=alice password={}", password)));
    client::Security security;
    security.credentials = std::make_shared<client::Credentials>(*client::make_credentials("PLAIN", *login));
    return is_served(port, std::move(security));
  }

  // Alters broker 1's configs. Returns the error message, or an empty string.
  task<std::string> alter(SettingChanges changes, bool at_controller = false) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<int8_t>(metadata::ResourceType::broker);
    resource.resource_name = "1";
    for (const auto& [name, value] : changes) {
      auto& config = resource.configs.emplace_back();
      config.name = name;
      config.config_operation = value ? 0 : 1;
      config.value = value;
    }
    const runtime::Address broker{"10.0.0.1", 9092};
    const runtime::Address controller{"10.0.0.100", 9093};
    const runtime::Address target = at_controller ? controller : broker;
    const Connection connection = co_await open(target);
    if (connection == nullptr) co_return "no connection";
    const auto response = co_await connection->call<protocol::IncrementalAlterConfigsResponse>(std::move(request));
    if (!response) co_return response.error().to_string();
    co_await runtime::sleep_ms(2000);  // wait for the broker to apply the change
    const auto& result = response->message.responses.at(0);
    if (result.error_code == protocol::ErrorCode::none) co_return "";
    EXPECT_EQ(result.error_code, protocol::ErrorCode::invalid_request);
    co_return result.error_message.value_or("no message");
  }

  task<void> close() {
    for (const Connection& connection : connections_) connection->close();
    co_await readers_.join();
  }

  [[nodiscard]] runtime::Environment& environment() { return environment_; }

 private:
  runtime::Environment& environment_;
  runtime::Scope readers_;
  std::vector<Connection> connections_;
};

using ListenerScenario = std::function<task<void>(ListenerClient&)>;

task<void> run_listener_scenario(runtime::Environment& environment, const ListenerScenario& scenario) {
  ListenerClient client(environment);
  co_await scenario(client);
  co_await client.close();
}

void run_listener_client(TestCluster& cluster, const ListenerScenario& scenario) {
  cluster.run_client(
      [&](client::Cluster& connected) { return run_listener_scenario(connected.environment(), scenario); });
}

// Runs the scenario on the machine of a combined-mode node.
void run_on_node_host(const ListenerScenario& scenario) {
  with_broker(
      [&](TestBroker& broker) { return run_listener_scenario(broker.broker().replicas.environment, scenario); });
}
const std::string combined_listeners = inner_listener + ",CONTROLLER://10.0.0.1:9093";

void restart_broker(TestCluster& cluster) {
  cluster.request_stop(1);
  ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.machine(1).is_running(); }, 120'000'000));
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
}

TEST(NodeListeners, listener_can_be_added_rebound_and_removed_and_survives_restart) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.run_until_ready());
  run_listener_client(cluster, [](ListenerClient& client) -> task<void> {
    EXPECT_EQ(co_await client.alter(with_outer(9094)), "");
    const auto connection = co_await client.open({"10.0.0.1", 9094});
    EXPECT_TRUE(co_await client.is_served(connection));
    EXPECT_EQ(co_await client.alter(with_outer(9095)), "");
    EXPECT_FALSE(co_await client.is_served(9094));
    EXPECT_TRUE(co_await client.is_served(9095));
    EXPECT_TRUE(co_await client.is_served(connection)) << "rebinding keeps existing connections";
  });
  restart_broker(cluster);
  run_listener_client(cluster, [](ListenerClient& client) -> task<void> {
    const auto inner = co_await client.open({"10.0.0.1", 9092});
    std::vector<ListenerClient::Connection> outer;  // enough connections to cover both shards
    for (int i = 0; i < 4; ++i) outer.push_back(co_await client.open({"10.0.0.1", 9095}));
    for (const auto& connection : outer) EXPECT_TRUE(co_await client.is_served(connection));
    const SettingChanges removal{{"listeners", std::nullopt}};
    EXPECT_EQ(co_await client.alter(removal), "");
    for (const auto& connection : outer) EXPECT_FALSE(co_await client.is_served(connection));
    EXPECT_FALSE(co_await client.is_served(9095));
    EXPECT_TRUE(co_await client.is_served(inner));
  });
  EXPECT_THAT(cluster.problems(1), IsEmpty());
}

TEST(NodeListeners, invalid_change_is_rejected) {
  run_on_node_host([](ListenerClient& client) -> task<void> {
    EXPECT_EQ(co_await client.alter(with_outer(9094, "PLAINTEXT", combined_listeners)), "");
    SettingChanges with_fixed_setting = with_outer(9095, "PLAINTEXT", combined_listeners);
    with_fixed_setting.emplace_back("listener.name.outer.ssl.client.auth", "required");
    std::string many = combined_listeners;
    for (int i = 0; i < 65; ++i) many += fmt::format(",L{}://:{}", i, 10'000 + i);
    const std::vector<std::pair<SettingChanges, std::string>> cases{
        {{{"listeners", combined_listeners + ",OTHER://10.0.0.1:9095"}}, "OTHER has no security protocol"},
        {{{"listeners", "CONTROLLER://10.0.0.1:9093,OUTER://10.0.0.1:9094"}}, "inter.broker.listener.name"},
        {{{"listeners", inner_listener}}, "CONTROLLER is not in listeners"},
        {{{"listeners", many}}, "at most 64"},
        {with_outer(9092, "PLAINTEXT", combined_listeners), "share port 9092"},
        {with_outer(9094, "SSL", combined_listeners),
         "Security protocol cannot be updated for existing listener OUTER"},
        {{{protocol_map_key, "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,OUTER:PLAINTEXT"}}, "existing listener CONTROLLER"},
        {with_outer(9094, "PLAINTEXT", "PLAINTEXT://10.0.0.1:9099,CONTROLLER://10.0.0.1:9093"),
         "PLAINTEXT is advertised at its current address"},
        {with_fixed_setting, "Configs cannot be updated dynamically for existing listener OUTER"},
        {{{"listeners", combined_listeners + ",SSL://10.0.0.1:9095"},
          {protocol_map_key, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"}},
         "a TLS listener needs a certificate"}};
    for (const auto& [changes, problem] : cases) EXPECT_THAT(co_await client.alter(changes), HasSubstr(problem));
    EXPECT_TRUE(co_await client.is_served(9094));
  });
}

TEST(NodeListeners, client_credential_changes_apply_to_new_connections) {
  run_on_node_host([](ListenerClient& client) -> task<void> {
    const std::string users = "listener.name.outer.plain.sasl.jaas.config";
    SettingChanges changes = with_outer(9094, "SASL_PLAINTEXT", combined_listeners);
    changes.emplace_back("listener.name.outer.sasl.enabled.mechanisms", "PLAIN");
    changes.emplace_back("listener.name.outer.oauthbearer.sasl.enabled.mechanisms", ",");  // not validated, not fatal
    EXPECT_THAT(co_await client.alter(changes), HasSubstr(users + ": not set"));
    changes.emplace_back(users, plain_jaas("user_alice=old"));
    EXPECT_EQ(co_await client.alter(changes), "");
    EXPECT_FALSE(co_await client.is_served(9094));
    EXPECT_TRUE(co_await client.can_authenticate(9094, "old"));
    changes = {{users, plain_jaas("user_alice=new")}};
    EXPECT_EQ(co_await client.alter(changes), "");
    EXPECT_FALSE(co_await client.can_authenticate(9094, "old"));
    EXPECT_TRUE(co_await client.can_authenticate(9094, "new"));
  });
}

TEST(NodeListeners, inter_node_credentials_cannot_change) {
  const std::string users = "listener.name.plaintext.plain.sasl.jaas.config";
  const std::vector<std::string> overrides{
      protocol_map_key + "=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
      "sasl.mechanism.inter.broker.protocol=PLAIN", users + "=" + plain_jaas("username=a password=a user_a=a")};
  with_broker(
      [&](TestBroker& broker) -> task<void> {
        metadata::ConfigMap config = broker.broker().replicas.static_config;
        EXPECT_TRUE(co_await broker.broker().validate_config(config));
        config[users] = plain_jaas("username=a password=b user_a=b");
        const auto checked = co_await broker.broker().validate_config(config);
        EXPECT_THAT(checked ? "accepted" : checked.error(), HasSubstr(users + " cannot change at run time"));
      },
      2, overrides);
}

// A controller cannot validate broker configs that are sent directly to it.
TEST(NodeListeners, invalid_dynamic_configs_are_reported_and_leave_no_listener_unprotected) {
  TestCluster cluster(1, 1,
                      fmt::format("listeners={0},OUTER://10.0.0.1:9094\nadvertised.listeners={0}\n{1}={2}\n",
                                  inner_listener, protocol_map_key, *with_outer(9094).back().second));
  ASSERT_TRUE(cluster.run_until_ready());
  run_listener_client(cluster, [](ListenerClient& client) -> task<void> {
    const auto connection = co_await client.open({"10.0.0.1", 9094});
    EXPECT_TRUE(co_await client.is_served(connection));
    EXPECT_EQ(co_await client.alter(with_outer(9094, "SSL"), true), "");
    EXPECT_FALSE(co_await client.is_served(connection));
  });
  restart_broker(cluster);
  run_listener_client(cluster, [](ListenerClient& client) -> task<void> {
    EXPECT_FALSE(co_await client.is_served(9094)) << "the listener must not fall back to its static plaintext config";
  });
  EXPECT_THAT(cluster.problems(1), ElementsAre(HasSubstr("listener OUTER is not open: ssl.keystore.location")));
  run_listener_client(cluster, [](ListenerClient& client) -> task<void> {
    const SettingChanges changes{{"listeners", "nonsense"}, {protocol_map_key, std::nullopt}};
    EXPECT_EQ(co_await client.alter(changes, true), "");
  });
  restart_broker(cluster);
  run_listener_client(cluster, [&cluster](ListenerClient& client) -> task<void> {
    EXPECT_THAT(cluster.problems(1), ElementsAre(HasSubstr("the dynamic listeners are ignored")));
    const SettingChanges changes{{"listeners", std::nullopt}};
    EXPECT_EQ(co_await client.alter(changes), "");
    EXPECT_TRUE(co_await client.is_served(9094));
  });
  EXPECT_THAT(cluster.problems(1), IsEmpty());
}

TEST(NodeListeners, port_in_use_is_retried_until_free) {
  run_on_node_host([](ListenerClient& client) -> task<void> {
    const auto reject = [](std::unique_ptr<runtime::Connection> connection) { connection->close(); };
    EXPECT_EQ(co_await client.alter(with_outer(9094, "PLAINTEXT", combined_listeners)), "");
    auto other = *client.environment().network().listen({"10.0.0.1", 9095}, reject);
    EXPECT_EQ(co_await client.alter(with_outer(9095, "PLAINTEXT", combined_listeners)), "");
    EXPECT_TRUE(co_await client.is_served(9094)) << "the listener keeps its previous address";
    other.reset();
    co_await runtime::sleep_ms(11'000);
    EXPECT_FALSE(co_await client.is_served(9094));
    EXPECT_TRUE(co_await client.is_served(9095));
    EXPECT_THAT(co_await client.alter(with_outer(9095, "PLAINTEXT", inner_listener + ",CONTROLLER://10.0.0.1:9099")),
                HasSubstr("controller listener CONTROLLER can be changed only in the static config file"));
  });
}

TEST(NodeListeners, added_listener_reloads_certificate_file) {
  const auto first = tls::make_certificate({.name = {{"CN", "first"}}, .alternative_names = "IP:10.0.0.1"});
  const auto second = tls::make_certificate({.name = {{"CN", "second"}}, .alternative_names = "IP:10.0.0.1"});
  run_on_node_host([&](ListenerClient& client) -> task<void> {
    for (const tls::TestCertificate* certificate : {&first, &second}) {
      const Bytes store = to_bytes(certificate->key_pem() + certificate->certificate_pem());
      EXPECT_TRUE(co_await runtime::write_file_atomically(client.environment().files(), "/node.pem", store));
      SettingChanges changes = with_outer(9094, "SSL", combined_listeners);
      changes.emplace_back("listener.name.outer.ssl.keystore.location", "/node.pem");
      if (certificate == &first) EXPECT_EQ(co_await client.alter(changes), "");
      co_await runtime::sleep_ms(11'000);
      client::Security security{.tls = std::make_shared<tls::Context>(tls::Side::client)};
      const tls::Settings::Map trust{{"ssl.truststore.certificates", certificate->certificate_pem()}};
      EXPECT_TRUE(co_await security.tls->load(client.environment(), tls::Settings(trust)));
      EXPECT_TRUE(co_await client.is_served(9094, security));
    }
  });
}

}  // namespace
}  // namespace moldau::server
