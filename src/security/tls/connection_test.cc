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

const TestCertificate trusted_root = make_certificate({.name = {{"CN", "root"}}, .is_ca = true});
const TestCertificate server_certificate =
    make_certificate({.name = {{"CN", "node 1"}}, .alternative_names = "DNS:server"}, &trusted_root);
const TestCertificate client_certificate = make_certificate({.name = {{"CN", "alice"}}}, &trusted_root);
const TestCertificate untrusted = make_certificate({.name = {{"CN", "mallory"}}, .alternative_names = "DNS:server"});

Configs settings_of(const TestCertificate& own_certificate) {
  return {{"ssl.keystore.key", own_certificate.key_pem()},
          {"ssl.keystore.certificate.chain", own_certificate.certificate_pem()},
          {"ssl.truststore.certificates", trusted_root.certificate_pem()}};
}
Configs with(Configs configs, std::string key, std::string value) {
  configs.insert_or_assign(std::move(key), std::move(value));
  return configs;
}
const Configs truststore_only{{"ssl.truststore.certificates", trusted_root.certificate_pem()}};

struct Outcome {
  std::string echoed;        // the data echoed back to the client
  std::string server_error;  // TLS error
  std::string client_error;
  std::string version;
  bool has_client_certificate = false;
  bool saw_clean_eof = false;  // the client saw a clean EOF after the echo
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
  bool client_is_plaintext = false;
  bool client_uses_listener_config = false;  // `client` holds a listener's settings
  bool server_is_plaintext = false;
  uint64_t seed = 1;
};

task<void> echo(Environment& environment, runtime::Connection& connection, size_t size) {
  const std::string text = co_await read_all(connection, size);
  if (text.empty()) co_return;
  const auto file = *co_await environment.files().open("/echo", runtime::OpenMode::create);
  const ByteView bytes = as_bytes(text);
  EXPECT_TRUE(co_await file->write_at(0, std::span(&bytes, 1)));
  std::vector<OutputPart> parts;
  for (size_t position = 0, step = 1; position < text.size(); position += step, step *= 3) {
    step = std::min(step, text.size() - position);
    if (parts.size() % 2 == 0)
      parts.push_back({.bytes = bytes.subspan(position, step)});
    else
      parts.push_back({.file = file, .file_position = position, .file_size_bytes = step});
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
    if (!scenario.server_is_plaintext) {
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
    if (scenario.server_is_plaintext) {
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
    auto context = std::make_shared<Context>(scenario.client_uses_listener_config ? Side::server : Side::client);
    const auto loaded = co_await context->load(environment, Settings(scenario.client));
    EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error());
    if (scenario.client_uses_listener_config) context = context->make_client_context();
    co_await runtime::sleep_ms(500);
    ConnectionPtr connection = *co_await environment.network().connect(server_address, 3000);
    Connection* encrypted = nullptr;
    if (!scenario.client_is_plaintext) {
      auto wrapped = context->wrap(std::move(connection), server_address.host);
      encrypted = wrapped.get();
      connection = std::move(wrapped);
    }
    const OutputPart part{.bytes = as_bytes(scenario.text)};
    if (co_await connection->write(std::span(&part, 1)))
      outcome.echoed = co_await read_all(*connection, scenario.text.size());
    if (!outcome.echoed.empty()) {
      std::byte extra_byte{};
      const auto end = co_await connection->read(std::span(&extra_byte, 1));
      outcome.saw_clean_eof = end && *end == 0;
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
        run({.server = settings_of(server_certificate), .client = truststore_only, .text = text, .seed = seed});
    ASSERT_TRUE(outcome.echoed == text) << "seed " << seed << ": " << outcome.client_error << outcome.server_error;
    EXPECT_EQ(outcome.version, "TLSv1.3");
    EXPECT_FALSE(outcome.has_client_certificate);
    EXPECT_TRUE(outcome.saw_clean_eof) << outcome.client_error;
  }
}

TEST(TlsConnection, negotiates_a_common_version_and_cipher_suite) {
  const auto version = [](const std::string& key, const std::string& value) {
    return run({.server = with(settings_of(server_certificate), key, value), .client = truststore_only}).version;
  };
  EXPECT_EQ(version("ssl.enabled.protocols", "TLSv1.2"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"), "TLSv1.3");
  const Outcome no_common_version =
      run({.server = with(settings_of(server_certificate), "ssl.enabled.protocols", "TLSv1.2"),
           .client = with(truststore_only, "ssl.enabled.protocols", "TLSv1.3")});
  EXPECT_TRUE(no_common_version.client_error.contains("version")) << no_common_version.client_error;
}

TEST(TlsConnection, server_can_require_a_client_certificate) {
  const Configs server = with(settings_of(server_certificate), "ssl.client.auth", "required");
  const Outcome trusted_outcome = run({.server = server, .client = settings_of(client_certificate)});
  EXPECT_EQ(trusted_outcome.echoed, "hello") << trusted_outcome.server_error;
  EXPECT_TRUE(trusted_outcome.has_client_certificate);
  const Outcome anonymous = run({.server = server, .client = truststore_only});
  EXPECT_EQ(anonymous.echoed, "");
  EXPECT_TRUE(anonymous.server_error.contains("presented no certificate")) << anonymous.server_error;
  EXPECT_TRUE(anonymous.client_error.contains("set ssl.keystore.location")) << anonymous.client_error;
  const Outcome untrusted_outcome = run({.server = server, .client = settings_of(untrusted)});
  EXPECT_EQ(untrusted_outcome.echoed, "");
  EXPECT_TRUE(untrusted_outcome.server_error.contains("verification failed")) << untrusted_outcome.server_error;
}

TEST(TlsConnection, client_rejects_untrusted_server_and_hostname_mismatch) {
  const Outcome untrusted_outcome = run({.server = settings_of(untrusted), .client = truststore_only});
  EXPECT_EQ(untrusted_outcome.echoed, "");
  EXPECT_TRUE(untrusted_outcome.client_error.contains("verification failed")) << untrusted_outcome.client_error;
  EXPECT_TRUE(untrusted_outcome.client_error.contains("set ssl.truststore.location")) << untrusted_outcome.client_error;
  const Outcome mismatch_outcome = run({.server = settings_of(client_certificate), .client = truststore_only});
  EXPECT_EQ(mismatch_outcome.echoed, "");
  EXPECT_TRUE(mismatch_outcome.client_error.contains("ostname mismatch")) << mismatch_outcome.client_error;
  const Configs lenient = with(truststore_only, "ssl.endpoint.identification.algorithm", "");
  EXPECT_EQ(run({.server = settings_of(client_certificate), .client = lenient}).echoed, "hello");
}

TEST(TlsConnection, listener_client_context_trusts_the_truststore_and_the_listener_certificate) {
  const auto is_trusted = [](const TestCertificate& server, const TestCertificate& own_certificate) {
    return !run({.server = settings_of(server),
                 .client = settings_of(own_certificate),
                 .client_uses_listener_config = true})
                .echoed.empty();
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

const CertificateRequest same_subject_ca{.name = {{"CN", "same"}}, .is_ca = true};
const CertificateRequest same_subject_leaf{.name = {{"CN", "same"}}, .alternative_names = "DNS:server"};

TEST(TlsChain, a_certificate_may_have_the_subject_of_its_issuer) {
  const TestCertificate root = make_certificate(same_subject_ca);
  const TestCertificate intermediate = make_certificate(same_subject_ca, &root);
  const TestCertificate root_signed_leaf = make_certificate(same_subject_leaf, &root);
  const TestCertificate intermediate_signed_leaf = make_certificate(same_subject_leaf, &intermediate);
  for (const Chain& chain :
       {Chain{root_signed_leaf}, Chain{root_signed_leaf, root}, Chain{intermediate_signed_leaf, root, intermediate}}) {
    const Outcome outcome = run_mutual(chain, {root});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error << outcome.server_error;
    EXPECT_TRUE(outcome.has_client_certificate);
  }
}

TEST(TlsChain, two_trusted_cas_may_have_the_same_subject) {
  const Chain trusted{make_certificate(same_subject_ca), make_certificate(same_subject_ca)};
  for (const TestCertificate& issuer : trusted) {
    const TestCertificate node =
        make_certificate({.name = {{"CN", "node"}}, .alternative_names = "DNS:server"}, &issuer);
    const Outcome outcome = run_mutual({node}, trusted);
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error << outcome.server_error;
  }
}

TEST(TlsChain, an_intermediate_ca_may_come_from_the_truststore) {
  const Chain intermediates{make_certificate(same_subject_ca, &trusted_root),
                            make_certificate(same_subject_ca, &trusted_root)};
  for (const TestCertificate& issuer : intermediates) {
    const Configs server = with(settings_of(make_certificate(same_subject_leaf, &issuer)),
                                "ssl.truststore.certificates", pem_of(intermediates));
    const Outcome outcome = run({.server = server, .client = truststore_only});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_error;
  }
}

TEST(TlsChain, a_path_built_from_signatures_is_fully_validated) {
  const auto with_change = [](CertificateRequest request, const auto& change) {
    change(request);
    return request;
  };
  const auto with_extension = [&](const CertificateRequest& request, int kind, const char* value) {
    return with_change(request, [&](CertificateRequest& each) { each.extensions.emplace_back(kind, value); });
  };
  const auto handshake_error = [](const CertificateRequest& root_request, const CertificateRequest& node_request) {
    const TestCertificate root = make_certificate(root_request);
    const Outcome outcome = run_mutual({make_certificate(node_request, &root)}, {root});
    EXPECT_EQ(outcome.echoed, "");
    return outcome.client_error + "; " + outcome.server_error;
  };
  const auto expect_error = [](const std::string& text, std::string_view part) {
    EXPECT_TRUE(text.contains(part)) << text;
  };
  expect_error(handshake_error(same_subject_ca, with_change(same_subject_leaf,
                                                            [](auto& node) { node.alternative_names = "DNS:other"; })),
               "ostname mismatch");
  expect_error(handshake_error(same_subject_ca, with_extension(same_subject_leaf, NID_ext_key_usage, "clientAuth")),
               "purpose");
  expect_error(handshake_error(same_subject_ca, with_extension(same_subject_leaf, NID_ext_key_usage, "serverAuth")),
               "purpose");
  expect_error(
      handshake_error(with_extension(same_subject_ca, NID_name_constraints, "permitted;DNS:other"), same_subject_leaf),
      "subtree");
  expect_error(handshake_error(with_extension(same_subject_ca, NID_key_usage, "digitalSignature"), same_subject_leaf),
               "verification failed");
  expect_error(handshake_error(with_change(same_subject_ca, [](auto& root) { root.is_ca = false; }), same_subject_leaf),
               "CA");
  expect_error(
      handshake_error(with_change(same_subject_ca, [](auto& root) { root.valid_to_s = -1; }), same_subject_leaf),
      "verification failed");

  const TestCertificate root = make_certificate(same_subject_ca);
  const TestCertificate rogue_ca = make_certificate(same_subject_ca);
  expect_error(run_mutual({make_certificate(same_subject_leaf, &rogue_ca), rogue_ca}, {root}).client_error,
               "verification failed");
  expect_error(run_mutual({make_certificate(same_subject_leaf)}, {root}).client_error, "verification failed");
  const TestCertificate user = make_certificate(same_subject_leaf, &root);
  expect_error(run_mutual({make_certificate(same_subject_leaf, &user), user}, {root}).client_error,
               "verification failed");
  const TestCertificate pathlen_zero_ca = make_certificate(
      {.name = {{"CN", "same"}}, .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"}}});
  const TestCertificate intermediate = make_certificate({.name = {{"CN", "middle"}}, .is_ca = true}, &pathlen_zero_ca);
  const TestCertificate too_deep_leaf =
      make_certificate({.name = {{"CN", "middle"}}, .alternative_names = "DNS:server"}, &intermediate);
  expect_error(run_mutual({too_deep_leaf, intermediate}, {pathlen_zero_ca}).client_error, "path length");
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
  EXPECT_EQ(count_advertised_cas({trusted_root, make_certificate(same_subject_ca), make_certificate(same_subject_ca)}),
            2);
  // Each subject takes 516 bytes in the CertificateRequest, so 61 subjects just fit.
  Chain certificates;
  for (int i = 0; i < 61; ++i) {
    CertificateRequest request{.name = {{"CN", std::to_string(10 + i)}}};
    request.name.resize(8, {"OU", std::string(60, 'x')});
    certificates.push_back(make_certificate(request));
  }
  EXPECT_EQ(count_advertised_cas(certificates), 61);
  certificates.push_back(
      make_certificate({.name = std::vector<std::pair<std::string, std::string>>(20, {"OU", std::string(60, 'y')})}));
  EXPECT_EQ(count_advertised_cas(certificates), 0);
}

TEST(TlsConnection, reports_a_plaintext_peer) {
  const Outcome plain_client =
      run({.server = settings_of(server_certificate), .client = truststore_only, .client_is_plaintext = true});
  EXPECT_TRUE(plain_client.server_error.contains("plaintext")) << plain_client.server_error;
  const Outcome plain_server = run({.server = {}, .client = truststore_only, .server_is_plaintext = true});
  EXPECT_TRUE(plain_server.client_error.contains("plaintext")) << plain_server.client_error;
}

std::string load_error(Side side, const Configs& configs) {
  std::string error;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    Context context(side);
    const auto loaded = co_await context.load(environment, Settings(configs, "listener.name.outer."));
    if (!loaded) error = loaded.error();
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  return error;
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
    EXPECT_FALSE(co_await context.is_up_to_date(environment.files(), Settings(bad)));
    EXPECT_TRUE(co_await context.is_up_to_date(environment.files(), Settings(good)));
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
}

TEST(TlsContext, errors_start_with_the_config_key) {
  const Configs good = settings_of(server_certificate);
  EXPECT_EQ(load_error(Side::server, good), "");
  EXPECT_TRUE(load_error(Side::server, truststore_only).starts_with("ssl.keystore.location: a TLS listener needs"));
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
