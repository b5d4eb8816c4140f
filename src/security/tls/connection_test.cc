#include "security/tls/connection.h"

#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "security/tls/certificates_for_test.h"
#include "security/tls/context.h"

namespace moldau::tls {
namespace {

using runtime::Environment;
using runtime::OutputPart;
using runtime::task;
using ConnectionPtr = std::unique_ptr<runtime::Connection>;
using Configs = Settings::Map;

constexpr int64_t second_us = 1'000'000;
const runtime::Address server_address{"server", 9092};

const TestCertificate authority = make_certificate({.name = {{"CN", "root"}}, .is_ca = true});
const TestCertificate server_certificate =
    make_certificate({.name = {{"CN", "node 1"}}, .alternative_names = "DNS:server"}, &authority);
const TestCertificate client_certificate = make_certificate({.name = {{"CN", "alice"}}}, &authority);
const TestCertificate untrusted = make_certificate({.name = {{"CN", "mallory"}}, .alternative_names = "DNS:server"});

Configs settings_of(const TestCertificate& own) {
  return {{"ssl.keystore.key", own.key_pem()},
          {"ssl.keystore.certificate.chain", own.certificate_pem()},
          {"ssl.truststore.certificates", authority.certificate_pem()}};
}
Configs with(Configs configs, std::string key, std::string value) {
  configs.insert_or_assign(std::move(key), std::move(value));
  return configs;
}
const Configs trusting{{"ssl.truststore.certificates", authority.certificate_pem()}};

struct Outcome {
  std::string echoed;        // the data echoed back to the client
  std::string server_error;  // TLS error
  std::string client_error;
  std::string version;
  bool has_client_certificate = false;
  bool has_ended_cleanly = false;  // the client saw a clean EOF after the echo
};

task<std::string> read_all(runtime::Connection& connection, size_t size) {
  std::string text;
  while (text.size() < size) {
    std::byte buffer[30'000];
    const auto n = co_await connection.read(buffer);
    if (!n || *n == 0) break;
    text += as_text(std::span(buffer).first(*n));
  }
  co_return text;
}

// The client sends `text`, and the server echoes it, alternating between byte buffers and file ranges.
struct EchoScenario {
  Configs server;
  Configs client;
  std::string text = "hello";
  bool client_is_plain = false;
  bool client_is_listener = false;  // `client` holds a listener's settings
  bool server_is_plain = false;
  uint64_t seed = 1;
};

task<void> echo(Environment& environment, runtime::Connection& connection, size_t size) {
  const std::string text = co_await read_all(connection, size);
  if (text.empty()) co_return;
  const auto file = *co_await environment.files().open("/echo", runtime::OpenMode::create);
  const ByteView bytes = as_bytes(text);
  EXPECT_TRUE(co_await file->write_at(0, std::span(&bytes, 1)));
  std::vector<OutputPart> parts;
  for (size_t at = 0, step = 1; at < text.size(); at += step, step *= 3) {
    step = std::min(step, text.size() - at);
    if (parts.size() % 2 == 0)
      parts.push_back({.bytes = bytes.subspan(at, step)});
    else
      parts.push_back({.file = file, .file_position = at, .file_size_bytes = step});
  }
  (void)co_await connection.write(parts);
}

Outcome run(const EchoScenario& scenario) {
  Outcome outcome;
  runtime::simulated::World world(scenario.seed);
  runtime::simulated::Node& server = world.add_node("server");
  runtime::simulated::Node& client = world.add_node("client");
  world.boot(server, [&](Environment& environment) -> task<void> {
    Context context(Side::server);
    if (!scenario.server_is_plain) {
      const auto loaded = co_await context.load(environment, Settings(scenario.server));
      EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error());
    }
    ConnectionPtr accepted;
    runtime::Signal connected;
    const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
      accepted = std::move(connection);
      connected.notify_all();
    });
    co_await connected.wait();
    if (scenario.server_is_plain) {
      co_await read_all(*accepted, 1);
      co_return;
    }
    const auto connection = context.wrap(std::move(accepted));
    co_await echo(environment, *connection, scenario.text.size());
    outcome.server_error = connection->failure_reason();
    outcome.has_client_certificate = connection->peer_certificate() != nullptr;
    co_await runtime::sleep_ms(1000);
    connection->close();
  });
  world.boot(client, [&](Environment& environment) -> task<void> {
    auto context = std::make_shared<Context>(scenario.client_is_listener ? Side::server : Side::client);
    const auto loaded = co_await context->load(environment, Settings(scenario.client));
    EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error());
    if (scenario.client_is_listener) context = context->make_client_context();
    co_await runtime::sleep_ms(500);
    ConnectionPtr connection = *co_await environment.network().connect(server_address, 3000);
    Connection* encrypted = nullptr;
    if (!scenario.client_is_plain) {
      auto wrapped = context->wrap(std::move(connection), server_address.host);
      encrypted = wrapped.get();
      connection = std::move(wrapped);
    }
    const OutputPart part{.bytes = as_bytes(scenario.text)};
    if (co_await connection->write(std::span(&part, 1)))
      outcome.echoed = co_await read_all(*connection, scenario.text.size());
    if (!outcome.echoed.empty()) {
      std::byte more{};
      const auto end = co_await connection->read(std::span(&more, 1));
      outcome.has_ended_cleanly = end && *end == 0;
    }
    if (encrypted != nullptr) {
      outcome.client_error = encrypted->failure_reason();
      outcome.version = encrypted->version();
    }
  });
  EXPECT_TRUE(world.run_until([&] { return !server.is_running() && !client.is_running(); }, 60 * second_us));
  return outcome;
}

TEST(TlsConnection, carries_bytes_and_file_ranges_both_ways) {
  std::string text;
  for (int i = 0; text.size() < 300'000; ++i) text += std::to_string(i);
  for (uint64_t seed = 0; seed < 20; ++seed) {
    const Outcome outcome =
        run({.server = settings_of(server_certificate), .client = trusting, .text = text, .seed = seed});
    ASSERT_TRUE(outcome.echoed == text) << "seed " << seed << ": " << outcome.client_error << outcome.server_error;
    EXPECT_EQ(outcome.version, "TLSv1.3");
    EXPECT_FALSE(outcome.has_client_certificate);
    EXPECT_TRUE(outcome.has_ended_cleanly) << outcome.client_error;
  }
}

TEST(TlsConnection, negotiates_a_common_version_and_cipher_suite) {
  const auto version = [](const std::string& key, const std::string& value) {
    return run({.server = with(settings_of(server_certificate), key, value), .client = trusting}).version;
  };
  EXPECT_EQ(version("ssl.enabled.protocols", "TLSv1.2"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"), "TLSv1.3");
  const Outcome none = run({.server = with(settings_of(server_certificate), "ssl.enabled.protocols", "TLSv1.2"),
                            .client = with(trusting, "ssl.enabled.protocols", "TLSv1.3")});
  EXPECT_TRUE(none.client_error.contains("version")) << none.client_error;
}

TEST(TlsConnection, server_can_require_a_client_certificate) {
  const Configs server = with(settings_of(server_certificate), "ssl.client.auth", "required");
  const Outcome known = run({.server = server, .client = settings_of(client_certificate)});
  EXPECT_EQ(known.echoed, "hello") << known.server_error;
  EXPECT_TRUE(known.has_client_certificate);
  const Outcome anonymous = run({.server = server, .client = trusting});
  EXPECT_EQ(anonymous.echoed, "");
  EXPECT_TRUE(anonymous.server_error.contains("presented no certificate")) << anonymous.server_error;
  EXPECT_TRUE(anonymous.client_error.contains("set ssl.keystore.location")) << anonymous.client_error;
  const Outcome unknown = run({.server = server, .client = settings_of(untrusted)});
  EXPECT_EQ(unknown.echoed, "");
  EXPECT_TRUE(unknown.server_error.contains("verification failed")) << unknown.server_error;
}

TEST(TlsConnection, client_rejects_untrusted_server_and_hostname_mismatch) {
  const Outcome unknown = run({.server = settings_of(untrusted), .client = trusting});
  EXPECT_EQ(unknown.echoed, "");
  EXPECT_TRUE(unknown.client_error.contains("verification failed")) << unknown.client_error;
  EXPECT_TRUE(unknown.client_error.contains("set ssl.truststore.location")) << unknown.client_error;
  const Outcome other = run({.server = settings_of(client_certificate), .client = trusting});
  EXPECT_EQ(other.echoed, "");
  EXPECT_TRUE(other.client_error.contains("ostname mismatch")) << other.client_error;
  const Configs lenient = with(trusting, "ssl.endpoint.identification.algorithm", "");
  EXPECT_EQ(run({.server = settings_of(client_certificate), .client = lenient}).echoed, "hello");
}

TEST(TlsConnection, listener_client_context_trusts_the_truststore_and_the_listener_certificate) {
  const auto is_trusted = [](const TestCertificate& server, const TestCertificate& own) {
    return !run({.server = settings_of(server), .client = settings_of(own), .client_is_listener = true}).echoed.empty();
  };
  EXPECT_TRUE(is_trusted(server_certificate, untrusted));
  EXPECT_TRUE(is_trusted(untrusted, untrusted));
  EXPECT_TRUE(is_trusted(client_certificate, client_certificate));
  EXPECT_FALSE(is_trusted(untrusted, server_certificate));
  EXPECT_FALSE(is_trusted(client_certificate, server_certificate)) << "hostname mismatch";
}

// The certificates in the following tests have no key identifiers, so OpenSSL can match issuers only by name.
using Chain = std::vector<TestCertificate>;

std::string pem_of(const Chain& certificates) {
  std::string pem;
  for (const TestCertificate& each : certificates) pem += each.certificate_pem();
  return pem;
}

// Both sides present `chain` and trust `trusted`.
Outcome run_mutual(const Chain& chain, const Chain& trusted) {
  const Configs configs{{"ssl.keystore.key", chain.front().key_pem()},
                        {"ssl.keystore.certificate.chain", pem_of(chain)},
                        {"ssl.truststore.certificates", pem_of(trusted)},
                        {"ssl.client.auth", "required"}};
  return run({.server = configs, .client = configs});
}

const CertificateRequest same_authority{.name = {{"CN", "same"}}, .is_ca = true};
const CertificateRequest same_node{.name = {{"CN", "same"}}, .alternative_names = "DNS:server"};

TEST(TlsChain, a_certificate_may_have_the_subject_of_its_issuer) {
  const TestCertificate root = make_certificate(same_authority);
  const TestCertificate intermediate = make_certificate(same_authority, &root);
  const TestCertificate below_root = make_certificate(same_node, &root);
  const TestCertificate below_intermediate = make_certificate(same_node, &intermediate);
  for (const Chain& chain :
       {Chain{below_root}, Chain{below_root, root}, Chain{below_intermediate, root, intermediate}}) {
    const Outcome outcome = run_mutual(chain, {root});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error << outcome.server_error;
    EXPECT_TRUE(outcome.has_client_certificate);
  }
}

TEST(TlsChain, two_trusted_cas_may_have_the_same_subject) {
  const Chain trusted{make_certificate(same_authority), make_certificate(same_authority)};
  for (const TestCertificate& issuer : trusted) {
    const TestCertificate node =
        make_certificate({.name = {{"CN", "node"}}, .alternative_names = "DNS:server"}, &issuer);
    const Outcome outcome = run_mutual({node}, trusted);
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error << outcome.server_error;
  }
}

TEST(TlsChain, an_intermediate_ca_may_come_from_the_truststore) {
  const Chain intermediates{make_certificate(same_authority, &authority), make_certificate(same_authority, &authority)};
  for (const TestCertificate& issuer : intermediates) {
    const Configs server =
        with(settings_of(make_certificate(same_node, &issuer)), "ssl.truststore.certificates", pem_of(intermediates));
    const Outcome outcome = run({.server = server, .client = trusting});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error;
  }
}

TEST(TlsChain, a_path_built_from_signatures_is_fully_validated) {
  const auto changed = [](CertificateRequest request, const auto& change) {
    change(request);
    return request;
  };
  const auto extended = [&](const CertificateRequest& request, int kind, const char* value) {
    return changed(request, [&](CertificateRequest& each) { each.extensions.emplace_back(kind, value); });
  };
  const auto problem = [](const CertificateRequest& root_request, const CertificateRequest& node_request) {
    const TestCertificate root = make_certificate(root_request);
    const Outcome outcome = run_mutual({make_certificate(node_request, &root)}, {root});
    EXPECT_EQ(outcome.echoed, "");
    return outcome.client_error + "; " + outcome.server_error;
  };
  const auto expect_error = [](const std::string& text, std::string_view part) {
    EXPECT_TRUE(text.contains(part)) << text;
  };
  expect_error(problem(same_authority, changed(same_node, [](auto& node) { node.alternative_names = "DNS:other"; })),
               "ostname mismatch");
  expect_error(problem(same_authority, extended(same_node, NID_ext_key_usage, "clientAuth")), "purpose");
  expect_error(problem(same_authority, extended(same_node, NID_ext_key_usage, "serverAuth")), "purpose");
  expect_error(problem(extended(same_authority, NID_name_constraints, "permitted;DNS:other"), same_node), "subtree");
  expect_error(problem(extended(same_authority, NID_key_usage, "digitalSignature"), same_node), "verification failed");
  expect_error(problem(changed(same_authority, [](auto& root) { root.is_ca = false; }), same_node), "CA");
  expect_error(problem(changed(same_authority, [](auto& root) { root.valid_to_s = -1; }), same_node),
               "verification failed");

  const TestCertificate root = make_certificate(same_authority);
  const TestCertificate forger = make_certificate(same_authority);
  expect_error(run_mutual({make_certificate(same_node, &forger), forger}, {root}).client_error, "verification failed");
  expect_error(run_mutual({make_certificate(same_node)}, {root}).client_error, "verification failed");
  const TestCertificate user = make_certificate(same_node, &root);
  expect_error(run_mutual({make_certificate(same_node, &user), user}, {root}).client_error, "verification failed");
  const TestCertificate last = make_certificate(
      {.name = {{"CN", "same"}}, .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"}}});
  const TestCertificate intermediate = make_certificate({.name = {{"CN", "middle"}}, .is_ca = true}, &last);
  const TestCertificate deep =
      make_certificate({.name = {{"CN", "middle"}}, .alternative_names = "DNS:server"}, &intermediate);
  expect_error(run_mutual({deep, intermediate}, {last}).client_error, "path length");
}

// Counts the CA names in the CertificateRequest of a listener that trusts these certificates.
int count_advertised_cas(const Chain& trusted) {
  int count = -1;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  const Settings settings(with(with(settings_of(server_certificate), "ssl.truststore.certificates", pem_of(trusted)),
                               "ssl.client.auth", "requested"));
  world.boot(node, [&](Environment& environment) -> task<void> {
    const auto context = co_await make_ssl_context(environment, settings, Side::server);
    if (context) count = std::max(sk_X509_NAME_num(SSL_CTX_get_client_CA_list(context->get())), 0);
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  return count;
}

TEST(TlsContext, certificate_request_lists_all_trusted_cas_or_none) {
  EXPECT_EQ(count_advertised_cas({authority, make_certificate(same_authority), make_certificate(same_authority)}), 2);
  // Each subject takes 516 bytes in the CertificateRequest, so 61 subjects just fit.
  Chain many;
  for (int i = 0; i < 61; ++i) {
    CertificateRequest request{.name = {{"CN", std::to_string(10 + i)}}};
    request.name.resize(8, {"OU", std::string(60, 'x')});
    many.push_back(make_certificate(request));
  }
  EXPECT_EQ(count_advertised_cas(many), 61);
  many.push_back(
      make_certificate({.name = std::vector<std::pair<std::string, std::string>>(20, {"OU", std::string(60, 'y')})}));
  EXPECT_EQ(count_advertised_cas(many), 0);
}

TEST(TlsConnection, reports_a_plaintext_peer) {
  const Outcome plain_client =
      run({.server = settings_of(server_certificate), .client = trusting, .client_is_plain = true});
  EXPECT_TRUE(plain_client.server_error.contains("plaintext")) << plain_client.server_error;
  const Outcome plain_server = run({.server = {}, .client = trusting, .server_is_plain = true});
  EXPECT_TRUE(plain_server.client_error.contains("plaintext")) << plain_server.client_error;
}

std::string load_error(Side side, const Configs& configs) {
  std::string problem;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    Context context(side);
    const auto loaded = co_await context.load(environment, Settings(configs, "listener.name.outer."));
    if (!loaded) problem = loaded.error();
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  return problem;
}

TEST(TlsContext, failed_reload_keeps_the_previous_settings) {
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("server");
  world.boot(node, [](Environment& environment) -> task<void> {
    Context context(Side::server);
    const Configs good = settings_of(server_certificate);
    const Configs bad = with(good, "ssl.keystore.key", untrusted.key_pem());
    EXPECT_TRUE(co_await context.load(environment, Settings(good)));
    EXPECT_FALSE(co_await context.load(environment, Settings(bad)));
    EXPECT_FALSE(co_await context.is_current(environment.files(), Settings(bad)));
    EXPECT_TRUE(co_await context.is_current(environment.files(), Settings(good)));
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
}

TEST(TlsContext, errors_start_with_the_config_key) {
  const Configs good = settings_of(server_certificate);
  EXPECT_EQ(load_error(Side::server, good), "");
  EXPECT_TRUE(load_error(Side::server, trusting).starts_with("ssl.keystore.location: a TLS listener needs"));
  EXPECT_TRUE(load_error(Side::server, {{"listener.name.outer.ssl.keystore.location", "/missing.p12"}})
                  .starts_with("listener.name.outer.ssl.keystore.location: cannot open /missing.p12"));
  EXPECT_TRUE(load_error(Side::server, with(good, "ssl.keystore.type", "PKCS11")).starts_with("ssl.keystore.type"));
  EXPECT_TRUE(load_error(Side::server, with(good, "ssl.enabled.protocols", "TLSv1")).starts_with("ssl.enabled.prot"));
  EXPECT_TRUE(load_error(Side::server, with(good, "ssl.cipher.suites", "TLS_FOO")).starts_with("ssl.cipher.suites"));
  EXPECT_TRUE(load_error(Side::server, with(good, "ssl.cipher.suites", "TLS_RSA_WITH_FOO"))
                  .starts_with("ssl.cipher.suites: unknown cipher suite TLS_RSA_WITH_FOO"));
}

}  // namespace
}  // namespace moldau::tls
