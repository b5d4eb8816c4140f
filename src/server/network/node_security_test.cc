#include "server/network/node_security.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "security/tls/certificates_for_test.h"
#include "security/tls/distinguished_name.h"

namespace moldau::server {
namespace {

using runtime::Environment;
using runtime::task;
using tls::TestCertificate;
using ConnectionPtr = std::unique_ptr<runtime::Connection>;

const TestCertificate trusted = tls::make_certificate({.name = {{"CN", "trusted"}}, .is_ca = true});

std::string keystore_for(const std::string& name) {
  const TestCertificate certificate = tls::make_certificate({.name = {{"CN", name}}}, &trusted);
  return certificate.key_pem() + certificate.certificate_pem();
}

task<void> write_text(Environment& environment, const std::string& path, const std::string& text) {
  const Bytes bytes = to_bytes(text);
  EXPECT_TRUE(co_await runtime::write_file_atomically(environment.files(), path, bytes));
}

// The subject of the certificate that the listener presents to clients.
task<std::string> presented_subject(Environment& environment, const NodeSecurity& security) {
  ConnectionPtr accepted;
  runtime::Signal on_accept;
  const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
    accepted = std::move(connection);
    on_accept.notify_all();
  });
  tls::Context context(tls::Side::client);
  EXPECT_TRUE(
      co_await context.load(environment, tls::Settings({{"ssl.truststore.certificates", trusted.certificate_pem()},
                                                        {"ssl.endpoint.identification.algorithm", ""}})));
  const auto client = context.wrap(*co_await environment.network().connect({"node", 9092}, 3000), "node");
  while (!accepted) co_await on_accept.wait();
  const auto server = security.for_listener("SSL")->tls->wrap(std::move(accepted));
  runtime::Scope handshakes;
  handshakes.spawn([](tls::Connection& connection) -> task<void> { (void)co_await connection.handshake(); }(*server));
  const auto done = co_await client->handshake();
  co_await handshakes.join();
  co_return done ? tls::subject_of(*client->peer_certificate()) : client->failure_reason();
}

TEST(NodeSecurity, certificates_are_replaced_when_their_file_or_their_setting_changes) {
  metadata::NetworkConfig network;
  network.listeners = {{"SSL", "", 9092, metadata::SecurityProtocol::ssl}};
  metadata::ConfigMap config{{"ssl.keystore.location", "/node.pem"}};
  bool done = false;
  runtime::simulated::World world(1);
  world.boot(world.add_node("node"), [&](Environment& environment) -> task<void> {
    co_await write_text(environment, "/node.pem", keystore_for("first"));
    NodeSecurity security(environment, network, [] { return std::string(); });
    EXPECT_TRUE(co_await security.load(config));
    const auto update = [&] { return security.update(network.listeners, metadata::EffectiveConfig(config)); };
    EXPECT_EQ(co_await presented_subject(environment, security), "CN=first");
    co_await write_text(environment, "/node.pem", keystore_for("second"));
    (void)co_await update();
    EXPECT_EQ(co_await presented_subject(environment, security), "CN=second");
    co_await write_text(environment, "/node.pem", "no certificate");
    for (int i = 0; i < 2; ++i) EXPECT_EQ((co_await update()).size(), 1u) << "the failure is reported on every update";
    EXPECT_EQ(co_await presented_subject(environment, security), "CN=second");
    co_await write_text(environment, "/other.pem", keystore_for("third"));
    config["listener.name.ssl.ssl.keystore.location"] = "/other.pem";
    (void)co_await update();
    EXPECT_EQ(co_await presented_subject(environment, security), "CN=third");
    co_await security.stop();
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 600'000'000));
}

TEST(NodeSecurity, error_names_invalid_listener_prefixed_config) {
  metadata::NetworkConfig network;
  network.listeners = {{"OUTER", "", 9092, metadata::SecurityProtocol::ssl}};
  std::string problem;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    co_await write_text(environment, "/good.pem", keystore_for("node"));
    NodeSecurity security(environment, network, [] { return std::string(); });
    const auto loaded = co_await security.load(
        {{"ssl.keystore.location", "/good.pem"}, {"listener.name.outer.ssl.principal.mapping.rules", "RULE:("}});
    if (!loaded) problem = loaded.error();
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60'000'000));
  EXPECT_TRUE(problem.starts_with("listener.name.outer.ssl.principal.mapping.rules: ")) << problem;
}

std::string load_problem(metadata::SecurityProtocol protocol, metadata::ConfigMap config) {
  metadata::NetworkConfig network;
  network.listeners = {{"OUTER", "", 9092, protocol}};
  config["ssl.keystore.location"] = "/good.pem";
  std::string problem;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    co_await write_text(environment, "/good.pem", keystore_for("node"));
    NodeSecurity security(environment, network, [] { return std::string(); });
    if (const auto loaded = co_await security.load(config); !loaded) problem = loaded.error();
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60'000'000));
  return problem;
}

TEST(NodeSecurity, sasl_listener_honors_only_prefixed_ssl_client_auth) {
  using metadata::SecurityProtocol;
  // An invalid value reveals whether the key is read.
  metadata::ConfigMap config{{"ssl.client.auth", "wrong"},
                             {"sasl.enabled.mechanisms", "PLAIN"},
                             {"listener.name.outer.plain.sasl.jaas.config",
                              "org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"b\";"}};
  EXPECT_TRUE(load_problem(SecurityProtocol::ssl, config).starts_with("ssl.client.auth: wrong"));
  EXPECT_EQ(load_problem(SecurityProtocol::sasl_ssl, config), "");
  config["listener.name.outer.ssl.client.auth"] = "wrong";
  EXPECT_TRUE(
      load_problem(SecurityProtocol::sasl_ssl, config).starts_with("listener.name.outer.ssl.client.auth: wrong"));
}

TEST(NodeSecurity, unsupported_login_module_fails_startup) {
  for (const std::string mechanism : {"plain", "scram-sha-512"}) {
    const std::string key = "listener.name.outer." + mechanism + ".sasl.jaas.config";
    const std::string problem = load_problem(
        metadata::SecurityProtocol::sasl_plaintext,
        {{"sasl.enabled.mechanisms", upper_case(mechanism)}, {key, "com.example.ldap.PlainLoginModule required;"}});
    EXPECT_TRUE(problem.starts_with(key + ": unsupported login module")) << problem;
  }
}

TEST(NodeSecurity, new_configuration_is_validated_without_being_applied) {
  metadata::NetworkConfig network;
  network.listeners = {{"SSL", "", 9092, metadata::SecurityProtocol::ssl}};
  const metadata::ConfigMap config{{"ssl.keystore.location", "/node.pem"}};
  bool done = false;
  runtime::simulated::World world(1);
  world.boot(world.add_node("node"), [&](Environment& environment) -> task<void> {
    co_await write_text(environment, "/node.pem", keystore_for("first"));
    co_await write_text(environment, "/next.pem", keystore_for("second"));
    NodeSecurity security(environment, network, [] { return std::string(); });
    EXPECT_TRUE(co_await security.load(config));
    metadata::ConfigMap next{{"listener.name.ssl.ssl.keystore.location", "/missing.pem"}};
    const auto missing = co_await security.check(network.listeners, metadata::EffectiveConfig(next));
    EXPECT_TRUE(!missing && missing.error().starts_with("listener.name.ssl.ssl.keystore.location: ")) << "accepted";
    next["listener.name.ssl.ssl.keystore.location"] = "/next.pem";
    EXPECT_TRUE(co_await security.check(network.listeners, metadata::EffectiveConfig(next)));
    EXPECT_EQ(co_await presented_subject(environment, security), "CN=first");
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000));
}

TEST(NodeSecurity, reports_expiring_certificates_and_exports_expiry_metric) {
  metadata::NetworkConfig network;
  network.listeners = {{"SSL", "", 9092, metadata::SecurityProtocol::ssl}, {"PLAIN", "", 9093}};
  bool done = false;
  runtime::simulated::World world(1);
  world.boot(world.add_node("node"), [&](Environment& environment) -> task<void> {
    co_await write_text(environment, "/node.pem", keystore_for("node"));
    NodeSecurity security(environment, network, [] { return std::string(); });
    EXPECT_TRUE(co_await security.load({{"ssl.keystore.location", "/node.pem"}}));
    const MetricFamily expiry = security.collect_metrics();
    EXPECT_EQ(expiry.samples.size(), 1u);
    const auto expires_ms = static_cast<int64_t>(expiry.samples.front().value) * 1000;
    constexpr int64_t day = 86'400'000;
    EXPECT_TRUE(security.problems(expires_ms - 31 * day).empty());
    const auto soon = security.problems(expires_ms - 29 * day);
    EXPECT_TRUE(soon.size() == 1 && soon.front().starts_with("the certificate of listener SSL expires on "));
    const auto late = security.problems(expires_ms + day);
    EXPECT_TRUE(late.size() == 1 && late.front().starts_with("the certificate of listener SSL expired on "));
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000));
}

}  // namespace
}  // namespace moldau::server
