// The SASL state machine, from a client's point of view.
#include "security/login/sasl_session.h"

#include <gmock/gmock.h>

#include "security/login/make_sasl_listener.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace moldau::security {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using testing::HasSubstr;
using namespace std::string_view_literals;

constexpr std::string_view jaas_config =
    "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"a\" user_bob=\"b\";";

metadata::ConfigMap plain_config() {
  return {{"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"},
          {"listener.name.clients.plain.sasl.jaas.config", std::string(jaas_config)}};
}

SaslListenerPtr listener_of(const metadata::ConfigMap& config) {
  auto listener = make_sasl_listener(config, "CLIENTS", [] { return std::string("cluster"); });
  EXPECT_TRUE(listener) << listener.error();
  return *listener;
}

struct SessionFixture {
  SaslSession session;
  SaslSession::EvaluationContext context{.wall_clock_ms = 1'000'000, .clock_us = 5};

  explicit SessionFixture(const metadata::ConfigMap& config = plain_config()) : session(listener_of(config)) {}
  ErrorCode begin(const std::string& mechanism, int16_t version = 1) {
    return session.handle_handshake(mechanism, version, std::make_shared<const metadata::MetadataImage>());
  }
  std::string evaluate(std::string_view token) {
    const auto progress = session.evaluate(as_bytes(token), context);
    return progress ? std::to_string(progress->session_lifetime_ms) : progress.error().client_message;
  }
  [[nodiscard]] std::vector<ApiKey> allowed_apis() const {
    std::vector<ApiKey> apis;
    for (const ApiKey api : {ApiKey::api_versions, ApiKey::sasl_handshake, ApiKey::sasl_authenticate, ApiKey::metadata})
      if (session.may_send(api, context.clock_us)) apis.push_back(api);
    return apis;
  }
};

TEST(SaslSession, unknown_user_gets_a_real_iteration_count) {
  metadata::MetadataImage image;
  image.scram_credentials.insert_or_assign(
      {.mechanism = 1, .user = "alice"},
      metadata::ScramCredential{.salt = {}, .stored_key = Bytes(32), .server_key = Bytes(32), .iterations = 8192});
  SaslSession session(listener_of(plain_config()));
  EXPECT_EQ(
      session.handle_handshake("SCRAM-SHA-256", 1, std::make_shared<const metadata::MetadataImage>(std::move(image))),
      ErrorCode::none);
  const auto progress = session.evaluate(as_bytes("n,,n=mallory,r=abc"), {});
  ASSERT_TRUE(progress);
  EXPECT_THAT(std::string(as_text(progress->challenge)), HasSubstr(",i=8192"));
}

TEST(SaslSession, allows_only_authentication_requests_until_authenticated) {
  SessionFixture fixture;
  EXPECT_THAT(fixture.allowed_apis(), testing::ElementsAre(ApiKey::api_versions, ApiKey::sasl_handshake));
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_FALSE(fixture.session.expects_raw_token());
  EXPECT_THAT(fixture.allowed_apis(), testing::ElementsAre(ApiKey::sasl_authenticate));
  EXPECT_EQ(fixture.evaluate("\0alice\0a"sv), "0");
  EXPECT_EQ(fixture.session.principal(), (Principal{.name = "alice"}));
  EXPECT_EQ(fixture.allowed_apis().size(), 4);
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::illegal_sasl_state);  // this session never expires
  EXPECT_EQ(fixture.allowed_apis().size(), 4);
}

TEST(SaslSession, accepts_raw_tokens_after_handshake_v0) {
  SessionFixture fixture;
  EXPECT_EQ(fixture.begin("GSSAPI"), ErrorCode::unsupported_sasl_mechanism);
  EXPECT_EQ(fixture.begin("PLAIN", 0), ErrorCode::none);
  EXPECT_TRUE(fixture.session.expects_raw_token());
  EXPECT_THAT(fixture.evaluate("\0alice\0wrong"sv), HasSubstr("Invalid username or password"));
  EXPECT_FALSE(fixture.session.is_authenticated());
}

TEST(SaslSession, expiring_session_must_reauthenticate_as_the_same_principal) {
  metadata::ConfigMap config = plain_config();
  config["listener.name.clients.plain.connections.max.reauth.ms"] = "1000";
  SessionFixture fixture(config);
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_EQ(fixture.evaluate("\0alice\0a"sv), "1000");
  fixture.context.clock_us += 999'999;
  EXPECT_EQ(fixture.allowed_apis().size(), 4);
  fixture.context.clock_us += 1;
  EXPECT_TRUE(fixture.session.is_expired(fixture.context.clock_us));
  EXPECT_THAT(fixture.allowed_apis(), testing::ElementsAre(ApiKey::sasl_handshake));
  EXPECT_EQ(fixture.begin("SCRAM-SHA-256"), ErrorCode::unsupported_sasl_mechanism);
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_EQ(fixture.evaluate("\0alice\0a"sv), "1000");
  EXPECT_EQ(fixture.allowed_apis().size(), 4);

  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_THAT(fixture.evaluate("\0bob\0b"sv), HasSubstr("Cannot change principals"));
  EXPECT_EQ(fixture.session.principal().name, "alice");
}

TEST(SaslSession, user_removed_from_config_cannot_reauthenticate) {
  metadata::ConfigMap config = plain_config();
  config["listener.name.clients.plain.connections.max.reauth.ms"] = "1000";
  SessionFixture fixture(config);
  fixture.session.current_listener = [&config] { return listener_of(config); };
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_EQ(fixture.evaluate("\0alice\0a"sv), "1000");
  config["listener.name.clients.plain.sasl.jaas.config"] =
      "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"b\";";
  EXPECT_EQ(fixture.begin("PLAIN"), ErrorCode::none);
  EXPECT_THAT(fixture.evaluate("\0alice\0a"sv), HasSubstr("Invalid username or password"));
}

TEST(SaslSession, expires_with_the_credential) {
  class ExpiringExchange final : public sasl::ServerExchange {
    result<sasl::ServerStep, sasl::Failure> step(ByteView) override {
      return sasl::ServerStep{.challenge = {}, .identity = sasl::Identity{.user = "alice", .expires_at_ms = 1'000'700}};
    }
  };
  SaslListener listener;
  listener.mechanisms.push_back({"X", [](const auto&) { return std::make_unique<ExpiringExchange>(); }, 5000});
  SaslSession session(std::make_shared<const SaslListener>(std::move(listener)));
  ASSERT_EQ(session.handle_handshake("X", 1, nullptr), ErrorCode::none);
  EXPECT_EQ(session.evaluate({}, {.wall_clock_ms = 1'000'000, .clock_us = 0})->session_lifetime_ms, 700);
}

TEST(MakeSaslListener, reports_missing_and_invalid_configs) {
  const auto error_for = [](const metadata::ConfigMap& config) {
    const auto listener = make_sasl_listener(config, "CLIENTS", [] { return std::string(); });
    return listener ? std::string() : listener.error();
  };
  EXPECT_EQ(error_for(plain_config()), "");
  EXPECT_THAT(error_for({{"sasl.enabled.mechanisms", "PLAIN"}}),
              HasSubstr("listener.name.clients.plain.sasl.jaas.config: not set"));
  EXPECT_THAT(error_for({{"sasl.enabled.mechanisms", "PLAIN"}, {"sasl.jaas.config", "x"}}),
              HasSubstr("listener.name.clients.plain.sasl.jaas.config: "));
  EXPECT_THAT(error_for({{"sasl.enabled.mechanisms", "MD5"}}), HasSubstr("unknown mechanism MD5"));
}

TEST(SaslSession, fails_if_user_is_removed_during_the_exchange) {
  const auto log_in = [](bool is_removed) {
    metadata::MetadataImage with_alice;
    const Bytes salt = sasl::scram_salt();
    const Bytes salted = sasl::salt_password(sasl::ScramMechanism::sha256, "secret", salt, 4096);
    const sasl::ScramKeys keys = sasl::scram_keys(sasl::ScramMechanism::sha256, salted, salt, 4096);
    with_alice.scram_credentials.insert_or_assign(
        {.mechanism = 1, .user = "alice"},
        metadata::ScramCredential{
            .salt = keys.salt, .stored_key = keys.stored_key, .server_key = keys.server_key, .iterations = 4096});
    const auto initial_image = std::make_shared<const metadata::MetadataImage>(with_alice);
    const auto current_image = is_removed ? std::make_shared<const metadata::MetadataImage>() : initial_image;
    SaslSession session(listener_of(plain_config()));
    EXPECT_EQ(session.handle_handshake("SCRAM-SHA-256", 1, initial_image), ErrorCode::none);
    sasl::ScramClient client(sasl::ScramMechanism::sha256, "alice", "secret");
    const auto first = session.evaluate(client.step({})->response, {.image = initial_image});
    return session.evaluate(client.step(first->challenge)->response, {.image = current_image}).has_value();
  };
  EXPECT_TRUE(log_in(false));
  EXPECT_FALSE(log_in(true));
}

}  // namespace
}  // namespace moldau::security
