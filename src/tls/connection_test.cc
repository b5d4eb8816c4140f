#include "tls/connection.h"

#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "tls/certificates_for_test.h"
#include "tls/context.h"

namespace moldau::tls {
namespace {

using runtime::Environment;
using runtime::OutputPart;
using runtime::task;
using ConnectionPtr = std::unique_ptr<runtime::Connection>;
using Given = Settings::Given;

constexpr int64_t second_us = 1'000'000;
const runtime::Address server_address{"server", 9092};

const TestCertificate authority = make_certificate({.name = {{"CN", "root"}}, .is_authority = true});
const TestCertificate of_server =
    make_certificate({.name = {{"CN", "node 1"}}, .alternative_names = "DNS:server"}, &authority);
const TestCertificate of_client = make_certificate({.name = {{"CN", "alice"}}}, &authority);
const TestCertificate stranger = make_certificate({.name = {{"CN", "mallory"}}, .alternative_names = "DNS:server"});

Given settings_of(const TestCertificate& own) {
  return {{"ssl.keystore.key", own.key_pem()},
          {"ssl.keystore.certificate.chain", own.certificate_pem()},
          {"ssl.truststore.certificates", authority.certificate_pem()}};
}
Given with(Given given, std::string key, std::string value) {
  given.insert_or_assign(std::move(key), std::move(value));
  return given;
}
const Given trusting{{"ssl.truststore.certificates", authority.certificate_pem()}};

struct Outcome {
  std::string echoed;          // what the client got back
  std::string server_problem;  // TLS error
  std::string client_problem;
  std::string version;
  bool has_client_certificate = false;
  bool has_ended_cleanly = false;  // for the client, after the echo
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
struct Talk {
  Given server;
  Given client;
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

Outcome run(const Talk& talk) {
  Outcome outcome;
  runtime::simulated::World world(talk.seed);
  runtime::simulated::Node& server = world.add_node("server");
  runtime::simulated::Node& client = world.add_node("client");
  world.boot(server, [&](Environment& environment) -> task<void> {
    Context context(Side::server);
    if (!talk.server_is_plain) {
      const auto loaded = co_await context.load(environment, Settings(talk.server));
      EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error());
    }
    ConnectionPtr accepted;
    runtime::Signal came;
    const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
      accepted = std::move(connection);
      came.notify_all();
    });
    co_await came.wait();
    if (talk.server_is_plain) {
      co_await read_all(*accepted, 1);
      co_return;
    }
    const auto connection = context.wrap(std::move(accepted));
    co_await echo(environment, *connection, talk.text.size());
    outcome.server_problem = connection->problem();
    outcome.has_client_certificate = connection->peer_certificate() != nullptr;
    co_await runtime::sleep_ms(1000);
    connection->close();
  });
  world.boot(client, [&](Environment& environment) -> task<void> {
    auto context = std::make_shared<Context>(talk.client_is_listener ? Side::server : Side::client);
    const auto loaded = co_await context->load(environment, Settings(talk.client));
    EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error());
    if (talk.client_is_listener) context = context->make_client_context();
    co_await runtime::sleep_ms(500);
    ConnectionPtr connection = *co_await environment.network().connect(server_address, 3000);
    Connection* encrypted = nullptr;
    if (!talk.client_is_plain) {
      auto wrapped = context->wrap(std::move(connection), server_address.host);
      encrypted = wrapped.get();
      connection = std::move(wrapped);
    }
    const OutputPart part{.bytes = as_bytes(talk.text)};
    if (co_await connection->write(std::span(&part, 1)))
      outcome.echoed = co_await read_all(*connection, talk.text.size());
    if (!outcome.echoed.empty()) {
      std::byte more{};
      const auto end = co_await connection->read(std::span(&more, 1));
      outcome.has_ended_cleanly = end && *end == 0;
    }
    if (encrypted != nullptr) {
      outcome.client_problem = encrypted->problem();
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
    const Outcome outcome = run({.server = settings_of(of_server), .client = trusting, .text = text, .seed = seed});
    ASSERT_TRUE(outcome.echoed == text) << "seed " << seed << ": " << outcome.client_problem << outcome.server_problem;
    EXPECT_EQ(outcome.version, "TLSv1.3");
    EXPECT_FALSE(outcome.has_client_certificate);
    EXPECT_TRUE(outcome.has_ended_cleanly) << outcome.client_problem;
  }
}

TEST(TlsConnection, negotiates_a_common_version_and_cipher_suite) {
  const auto version = [](const std::string& key, const std::string& value) {
    return run({.server = with(settings_of(of_server), key, value), .client = trusting}).version;
  };
  EXPECT_EQ(version("ssl.enabled.protocols", "TLSv1.2"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"), "TLSv1.2");
  EXPECT_EQ(version("ssl.cipher.suites", "TLS_AES_256_GCM_SHA384"), "TLSv1.3");
  const Outcome none = run({.server = with(settings_of(of_server), "ssl.enabled.protocols", "TLSv1.2"),
                            .client = with(trusting, "ssl.enabled.protocols", "TLSv1.3")});
  EXPECT_TRUE(none.client_problem.contains("version")) << none.client_problem;
}

TEST(TlsConnection, server_can_require_a_client_certificate) {
  const Given server = with(settings_of(of_server), "ssl.client.auth", "required");
  const Outcome known = run({.server = server, .client = settings_of(of_client)});
  EXPECT_EQ(known.echoed, "hello") << known.server_problem;
  EXPECT_TRUE(known.has_client_certificate);
  const Outcome nameless = run({.server = server, .client = trusting});
  EXPECT_EQ(nameless.echoed, "");
  EXPECT_TRUE(nameless.server_problem.contains("presented no certificate")) << nameless.server_problem;
  EXPECT_TRUE(nameless.client_problem.contains("set ssl.keystore.location")) << nameless.client_problem;
  const Outcome unknown = run({.server = server, .client = settings_of(stranger)});
  EXPECT_EQ(unknown.echoed, "");
  EXPECT_TRUE(unknown.server_problem.contains("verification failed")) << unknown.server_problem;
}

TEST(TlsConnection, client_rejects_untrusted_server_and_hostname_mismatch) {
  const Outcome unknown = run({.server = settings_of(stranger), .client = trusting});
  EXPECT_EQ(unknown.echoed, "");
  EXPECT_TRUE(unknown.client_problem.contains("verification failed")) << unknown.client_problem;
  EXPECT_TRUE(unknown.client_problem.contains("set ssl.truststore.location")) << unknown.client_problem;
  const Outcome other = run({.server = settings_of(of_client), .client = trusting});
  EXPECT_EQ(other.echoed, "");
  EXPECT_TRUE(other.client_problem.contains("ostname mismatch")) << other.client_problem;
  const Given lenient = with(trusting, "ssl.endpoint.identification.algorithm", "");
  EXPECT_EQ(run({.server = settings_of(of_client), .client = lenient}).echoed, "hello");
}

TEST(TlsConnection, a_client_made_from_a_listener_trusts_its_truststore_and_its_own_certificate) {
  const auto is_trusted = [](const TestCertificate& server, const TestCertificate& own) {
    return !run({.server = settings_of(server), .client = settings_of(own), .client_is_listener = true}).echoed.empty();
  };
  EXPECT_TRUE(is_trusted(of_server, stranger));
  EXPECT_TRUE(is_trusted(stranger, stranger));
  EXPECT_TRUE(is_trusted(of_client, of_client));
  EXPECT_FALSE(is_trusted(stranger, of_server));
  EXPECT_FALSE(is_trusted(of_client, of_server)) << "hostname mismatch";
}

// None of the certificates in these tests has key identifiers.
using Chain = std::vector<TestCertificate>;

std::string pem_of(const Chain& certificates) {
  std::string pem;
  for (const TestCertificate& each : certificates) pem += each.certificate_pem();
  return pem;
}

// Both sides present `chain` and trust `trusted`.
Outcome run_mutual(const Chain& chain, const Chain& trusted) {
  const Given given{{"ssl.keystore.key", chain.front().key_pem()},
                    {"ssl.keystore.certificate.chain", pem_of(chain)},
                    {"ssl.truststore.certificates", pem_of(trusted)},
                    {"ssl.client.auth", "required"}};
  return run({.server = given, .client = given});
}

const CertificateRequest same_authority{.name = {{"CN", "same"}}, .is_authority = true};
const CertificateRequest same_node{.name = {{"CN", "same"}}, .alternative_names = "DNS:server"};

TEST(TlsChain, a_certificate_may_have_the_subject_of_its_issuer) {
  const TestCertificate root = make_certificate(same_authority);
  const TestCertificate middle = make_certificate(same_authority, &root);
  const TestCertificate below_root = make_certificate(same_node, &root);
  const TestCertificate below_middle = make_certificate(same_node, &middle);
  for (const Chain& chain : {Chain{below_root}, Chain{below_root, root}, Chain{below_middle, root, middle}}) {
    const Outcome outcome = run_mutual(chain, {root});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_problem << outcome.server_problem;
    EXPECT_TRUE(outcome.has_client_certificate);
  }
}

TEST(TlsChain, two_trusted_cas_may_have_the_same_subject) {
  const Chain trusted{make_certificate(same_authority), make_certificate(same_authority)};
  for (const TestCertificate& issuer : trusted) {
    const TestCertificate node =
        make_certificate({.name = {{"CN", "node"}}, .alternative_names = "DNS:server"}, &issuer);
    const Outcome outcome = run_mutual({node}, trusted);
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_problem << outcome.server_problem;
  }
}

TEST(TlsChain, an_intermediate_ca_may_come_from_the_truststore) {
  const Chain middles{make_certificate(same_authority, &authority), make_certificate(same_authority, &authority)};
  for (const TestCertificate& issuer : middles) {
    const Given server =
        with(settings_of(make_certificate(same_node, &issuer)), "ssl.truststore.certificates", pem_of(middles));
    const Outcome outcome = run({.server = server, .client = trusting});
    EXPECT_EQ(outcome.echoed, "hello") << outcome.client_problem;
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
  const auto problem = [](const CertificateRequest& of_root, const CertificateRequest& of_node) {
    const TestCertificate root = make_certificate(of_root);
    const Outcome outcome = run_mutual({make_certificate(of_node, &root)}, {root});
    EXPECT_EQ(outcome.echoed, "");
    return outcome.client_problem + "; " + outcome.server_problem;
  };
  const auto expect_problem = [](const std::string& text, std::string_view part) {
    EXPECT_TRUE(text.contains(part)) << text;
  };
  expect_problem(problem(same_authority, changed(same_node, [](auto& node) { node.alternative_names = "DNS:other"; })),
                 "ostname mismatch");
  expect_problem(problem(same_authority, extended(same_node, NID_ext_key_usage, "clientAuth")), "purpose");
  expect_problem(problem(same_authority, extended(same_node, NID_ext_key_usage, "serverAuth")), "purpose");
  expect_problem(problem(extended(same_authority, NID_name_constraints, "permitted;DNS:other"), same_node), "subtree");
  expect_problem(problem(extended(same_authority, NID_key_usage, "digitalSignature"), same_node),
                 "verification failed");
  expect_problem(problem(changed(same_authority, [](auto& root) { root.is_authority = false; }), same_node), "CA");
  expect_problem(problem(changed(same_authority, [](auto& root) { root.valid_to_s = -1; }), same_node),
                 "verification failed");

  const TestCertificate root = make_certificate(same_authority);
  const TestCertificate forger = make_certificate(same_authority);
  expect_problem(run_mutual({make_certificate(same_node, &forger), forger}, {root}).client_problem,
                 "verification failed");
  expect_problem(run_mutual({make_certificate(same_node)}, {root}).client_problem, "verification failed");
  const TestCertificate user = make_certificate(same_node, &root);
  expect_problem(run_mutual({make_certificate(same_node, &user), user}, {root}).client_problem, "verification failed");
  const TestCertificate last = make_certificate(
      {.name = {{"CN", "same"}}, .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"}}});
  const TestCertificate middle = make_certificate({.name = {{"CN", "middle"}}, .is_authority = true}, &last);
  const TestCertificate deep =
      make_certificate({.name = {{"CN", "middle"}}, .alternative_names = "DNS:server"}, &middle);
  expect_problem(run_mutual({deep, middle}, {last}).client_problem, "path length");
}

// Counts the CA names in the CertificateRequest of a listener that trusts these certificates.
int count_named_authorities(const Chain& trusted) {
  int count = -1;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  const Settings settings(with(with(settings_of(of_server), "ssl.truststore.certificates", pem_of(trusted)),
                               "ssl.client.auth", "requested"));
  world.boot(node, [&](Environment& environment) -> task<void> {
    const auto context = co_await make_ssl_context(environment, settings, Side::server);
    if (context) count = std::max(sk_X509_NAME_num(SSL_CTX_get_client_CA_list(context->get())), 0);
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  return count;
}

TEST(TlsContext, certificate_request_lists_all_trusted_cas_or_none) {
  EXPECT_EQ(count_named_authorities({authority, make_certificate(same_authority), make_certificate(same_authority)}),
            2);
  // Each name takes 516 bytes.
  Chain many;
  for (int i = 0; i < 61; ++i) {
    CertificateRequest request{.name = {{"CN", std::to_string(10 + i)}}};
    request.name.resize(8, {"OU", std::string(60, 'x')});
    many.push_back(make_certificate(request));
  }
  EXPECT_EQ(count_named_authorities(many), 61);
  many.push_back(
      make_certificate({.name = std::vector<std::pair<std::string, std::string>>(20, {"OU", std::string(60, 'y')})}));
  EXPECT_EQ(count_named_authorities(many), 0);
}

TEST(TlsConnection, reports_a_plaintext_peer) {
  const Outcome plain_client = run({.server = settings_of(of_server), .client = trusting, .client_is_plain = true});
  EXPECT_TRUE(plain_client.server_problem.contains("plaintext")) << plain_client.server_problem;
  const Outcome plain_server = run({.server = {}, .client = trusting, .server_is_plain = true});
  EXPECT_TRUE(plain_server.client_problem.contains("plaintext")) << plain_server.client_problem;
}

std::string load_problem(Side side, const Given& given) {
  std::string problem;
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    Context context(side);
    const auto loaded = co_await context.load(environment, Settings(given, "listener.name.outer."));
    if (!loaded) problem = loaded.error();
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  return problem;
}

TEST(TlsContext, a_failed_load_is_not_current) {
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("server");
  world.boot(node, [](Environment& environment) -> task<void> {
    Context context(Side::server);
    const Given good = settings_of(of_server);
    const Given bad = with(good, "ssl.keystore.key", stranger.key_pem());
    EXPECT_TRUE(co_await context.load(environment, Settings(good)));
    EXPECT_FALSE(co_await context.load(environment, Settings(bad)));
    EXPECT_FALSE(co_await context.is_current(environment.files(), Settings(bad)));
    EXPECT_TRUE(co_await context.is_current(environment.files(), Settings(good)));
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
}

TEST(TlsContext, errors_start_with_the_config_key) {
  const Given good = settings_of(of_server);
  EXPECT_EQ(load_problem(Side::server, good), "");
  EXPECT_TRUE(load_problem(Side::server, trusting).starts_with("ssl.keystore.location: a TLS listener needs"));
  EXPECT_TRUE(load_problem(Side::server, {{"listener.name.outer.ssl.keystore.location", "/missing.p12"}})
                  .starts_with("listener.name.outer.ssl.keystore.location: cannot open /missing.p12"));
  EXPECT_TRUE(load_problem(Side::server, with(good, "ssl.keystore.type", "PKCS11")).starts_with("ssl.keystore.type"));
  EXPECT_TRUE(load_problem(Side::server, with(good, "ssl.enabled.protocols", "TLSv1")).starts_with("ssl.enabled.prot"));
  EXPECT_TRUE(load_problem(Side::server, with(good, "ssl.cipher.suites", "TLS_FOO")).starts_with("ssl.cipher.suites"));
  EXPECT_TRUE(load_problem(Side::server, with(good, "ssl.cipher.suites", "TLS_RSA_WITH_FOO"))
                  .starts_with("ssl.cipher.suites: unknown cipher suite TLS_RSA_WITH_FOO"));
}

}  // namespace
}  // namespace moldau::tls
