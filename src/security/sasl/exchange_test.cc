// Runs the SCRAM and PLAIN clients against their servers.
#include <gmock/gmock.h>

#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace moldau::sasl {
namespace {

using testing::HasSubstr;

// Runs a complete exchange. The error is the server's log message or the client's error.
result<Identity, std::string> run(ClientExchange& client, ServerExchange& server) {
  Bytes challenge;
  std::optional<Identity> identity;
  while (true) {
    auto client_step = client.step(challenge);
    if (!client_step) return fail("client: " + client_step.error());
    if (client_step->is_done && client_step->response.empty()) break;
    auto server_step = server.step(client_step->response);
    if (!server_step) return fail(server_step.error().log_message);
    if (server_step->identity) identity = server_step->identity;
    if (client_step->is_done) break;
    challenge = std::move(server_step->challenge);
  }
  return identity ? result<Identity, std::string>(*identity)
                  : fail(std::string("the server did not complete the exchange"));
}

ScramServer::FindUser single_user(ScramMechanism mechanism, std::string_view user, std::string_view password,
                                  int32_t iterations = min_scram_iterations) {
  const Bytes salt = scram_salt();
  ScramUser known_user{
      .identity = {.user = std::string(user), .expires_at_ms = {}},
      .keys = scram_keys(mechanism, salt_password(mechanism, password, salt, iterations), salt, iterations)};
  return [known_user](const std::string& name, bool is_token) {
    return name == known_user.identity.user && !is_token ? std::optional(known_user) : std::nullopt;
  };
}

class Scram : public testing::TestWithParam<ScramMechanism> {};
INSTANTIATE_TEST_SUITE_P(Both, Scram, testing::Values(ScramMechanism::sha256, ScramMechanism::sha512));

TEST_P(Scram, correct_password_authenticates_the_client) {
  for (const std::string user : {"alice", "a,b=c", "günther"}) {
    ScramServer server(GetParam(), single_user(GetParam(), user, "pass word"), {"secret"});
    ScramClient client(GetParam(), user, "pass word");
    const auto identity = run(client, server);
    ASSERT_TRUE(identity) << identity.error();
    EXPECT_EQ(identity->user, user);
  }
}

TEST_P(Scram, a_wrong_password_and_an_unknown_user_look_the_same_to_the_client) {
  std::vector<std::string> client_messages;
  for (const std::string user : {"alice", "mallory"}) {
    ScramServer server(GetParam(), single_user(GetParam(), "alice", "right"), {"secret"});
    ScramClient client(GetParam(), user, "wrong");
    const auto first = server.step(client.step({})->response);
    ASSERT_TRUE(first);
    EXPECT_THAT(std::string(as_text(first->challenge)), HasSubstr(",i=4096"));
    const auto last = server.step(client.step(first->challenge)->response);
    ASSERT_FALSE(last);
    EXPECT_THAT(last.error().log_message, HasSubstr(user));
    client_messages.push_back(last.error().client_message);
  }
  EXPECT_EQ(client_messages[0], client_messages[1]);
}

// A real user's salt is stable, so a salt that changed between attempts would reveal an unknown user.
TEST(ScramServer, salt_for_unknown_user_is_stable) {
  const auto salt = [](const std::string& user) {
    ScramServer server(ScramMechanism::sha256, [](const auto&, bool) { return std::nullopt; }, {"secret"});
    const auto server_first = server.step(to_bytes("n,,n=" + user + ",r=abc"));
    const std::string text(as_text(server_first->challenge));
    return text.substr(text.find(",s="));
  };
  EXPECT_EQ(salt("mallory"), salt("mallory"));
  EXPECT_NE(salt("mallory"), salt("eve"));
}

TEST(ScramServer, token_id_requires_the_tokenauth_extension) {
  const auto find = [](const std::string& name, bool is_token) {
    auto user = single_user(ScramMechanism::sha256, "id", "hmac")(name, false);
    if (!is_token || !user) return std::optional<ScramUser>();
    user->identity = {.user = "owner", .expires_at_ms = 77, .is_token_authenticated = true};
    return user;
  };
  ScramServer server(ScramMechanism::sha256, find, {"secret"});
  ScramClient client(ScramMechanism::sha256, "id", "hmac", true);
  EXPECT_EQ(run(client, server)->user, "owner");
  ScramServer second_server(ScramMechanism::sha256, find, {"secret"});
  ScramClient non_token_client(ScramMechanism::sha256, "id", "hmac");
  EXPECT_THAT(run(non_token_client, second_server).error(), HasSubstr("unknown user id"));
}

TEST(ScramServer, rejects_malformed_messages) {
  const auto outcome_of = [](std::string_view first, std::string_view last) {
    ScramServer server(ScramMechanism::sha256, single_user(ScramMechanism::sha256, "u", "p"), {"secret"});
    const auto server_first = server.step(as_bytes(first));
    if (!server_first) return server_first.error().log_message;
    const auto end = server.step(as_bytes(last));
    return end ? std::string("accepted") : end.error().log_message;
  };
  for (const auto* first : {"", "y,,n=u,r=a", "p=x,,n=u,r=a", "n,,n=u", "n,,n=,r=a", "n,,n=u,r=", "n,,r=a,n=u", "n,,,"})
    EXPECT_EQ(outcome_of(first, ""), "malformed client-first message") << first;
  EXPECT_EQ(outcome_of("n,a=root,n=u,r=a", ""), "the authorization id differs from the username");
  EXPECT_EQ(outcome_of("n,,n=u,r=a", "c=biws,r=a,p=AA=="), "nonce mismatch in the client-final message");
  EXPECT_EQ(outcome_of("n,,n=u,r=a", "c=biws,r=a"), "malformed client-final message");
  EXPECT_EQ(outcome_of(std::string(10'000, 'n'), ""), "the message is too long");
}

TEST(ScramClient, rejects_invalid_server_signature_and_low_iteration_count) {
  ScramClient client(ScramMechanism::sha256, "u", "p");
  const std::string first(as_text(client.step({})->response));
  const std::string nonce = first.substr(first.find("r=") + 2);
  ASSERT_TRUE(client.step(to_bytes("r=" + nonce + "x,s=AAAA,i=4096")));
  EXPECT_THAT(client.step(to_bytes("v=AAAA")).error(), HasSubstr("impostor"));

  ScramClient second_client(ScramMechanism::sha256, "u", "p");
  const std::string client_first(as_text(second_client.step({})->response));
  EXPECT_THAT(
      second_client.step(to_bytes("r=" + client_first.substr(client_first.find("r=") + 2) + "x,s=AAAA,i=1")).error(),
      HasSubstr("requested 1 SCRAM iterations"));
}

TEST(Plain, checks_name_and_password) {
  const auto verify_password = [](const std::string& user, std::string_view password) {
    return user == "alice" && password == "secret";
  };
  const auto outcome_of = [&](std::string_view message) {
    PlainServer server(verify_password);
    const auto step = server.step(as_bytes(message));
    return step ? step->identity->user : step.error().client_message;
  };
  using namespace std::string_view_literals;
  EXPECT_EQ(outcome_of("\0alice\0secret"sv), "alice");
  EXPECT_EQ(outcome_of("alice\0alice\0secret"sv), "alice");
  EXPECT_THAT(outcome_of("bob\0alice\0secret"sv), HasSubstr("authorization id"));
  EXPECT_THAT(outcome_of("\0alice\0wrong"sv), HasSubstr("Invalid username or password"));
  EXPECT_THAT(outcome_of("\0bob\0secret"sv), HasSubstr("Invalid username or password"));
  EXPECT_THAT(outcome_of("\0\0secret"sv), HasSubstr("username not specified"));
  EXPECT_THAT(outcome_of("\0alice\0"sv), HasSubstr("password not specified"));
  EXPECT_THAT(outcome_of("alice\0secret"sv), HasSubstr("expected"));
  EXPECT_THAT(outcome_of("\0alice\0secret\0"sv), HasSubstr("expected"));

  PlainServer server(verify_password);
  PlainClient client("alice", "secret");
  EXPECT_EQ(run(client, server)->user, "alice");
}

}  // namespace
}  // namespace moldau::sasl
