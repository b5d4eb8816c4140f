// Runs the SCRAM and PLAIN clients against their servers.
#include <gmock/gmock.h>

#include "sasl/plain.h"
#include "sasl/scram.h"

namespace moldau::sasl {
namespace {

using testing::HasSubstr;

// Runs a complete exchange. The error is the server's log message or the client's error.
result<Identity, std::string> run(ClientExchange& client, ServerExchange& server) {
  Bytes challenge;
  std::optional<Identity> identity;
  while (true) {
    auto said = client.step(challenge);
    if (!said) return fail("client: " + said.error());
    if (said->is_done && said->answer.empty()) break;
    auto answered = server.step(said->answer);
    if (!answered) return fail(answered.error().for_log);
    if (answered->identity) identity = answered->identity;
    if (said->is_done) break;
    challenge = std::move(answered->answer);
  }
  return identity ? result<Identity, std::string>(*identity)
                  : fail(std::string("the server did not complete the exchange"));
}

ScramServer::FindUser only(ScramMechanism mechanism, std::string_view user, std::string_view password,
                           int32_t iterations = min_scram_iterations) {
  const Bytes salt = scram_salt();
  ScramUser known{
      .identity = {.user = std::string(user), .expires_at_ms = {}},
      .keys = scram_keys(mechanism, salt_password(mechanism, password, salt, iterations), salt, iterations)};
  return [known](const std::string& name, bool is_token) {
    return name == known.identity.user && !is_token ? std::optional(known) : std::nullopt;
  };
}

class Scram : public testing::TestWithParam<ScramMechanism> {};
INSTANTIATE_TEST_SUITE_P(Both, Scram, testing::Values(ScramMechanism::sha256, ScramMechanism::sha512));

TEST_P(Scram, correct_password_authenticates_the_client) {
  for (const std::string user : {"alice", "a,b=c", "günther"}) {
    ScramServer server(GetParam(), only(GetParam(), user, "pass word"), {"secret"});
    ScramClient client(GetParam(), user, "pass word");
    const auto identity = run(client, server);
    ASSERT_TRUE(identity) << identity.error();
    EXPECT_EQ(identity->user, user);
  }
}

TEST_P(Scram, a_wrong_password_and_an_unknown_user_look_the_same_to_the_client) {
  std::vector<std::string> told;
  for (const std::string user : {"alice", "mallory"}) {
    ScramServer server(GetParam(), only(GetParam(), "alice", "right"), {"secret"});
    ScramClient client(GetParam(), user, "wrong");
    const auto first = server.step(client.step({})->answer);
    ASSERT_TRUE(first);
    EXPECT_THAT(std::string(as_text(first->answer)), HasSubstr(",i=4096"));
    const auto last = server.step(client.step(first->answer)->answer);
    ASSERT_FALSE(last);
    EXPECT_THAT(last.error().for_log, HasSubstr(user));
    told.push_back(last.error().for_client);
  }
  EXPECT_EQ(told[0], told[1]);
}

// A real user's salt is stable, so a salt that changed between attempts would reveal an unknown user.
TEST(ScramServer, an_unknown_user_keeps_its_salt) {
  const auto salt = [](const std::string& user) {
    ScramServer server(ScramMechanism::sha256, [](const auto&, bool) { return std::nullopt; }, {"secret"});
    const auto answer = server.step(to_bytes("n,,n=" + user + ",r=abc"));
    const std::string text(as_text(answer->answer));
    return text.substr(text.find(",s="));
  };
  EXPECT_EQ(salt("mallory"), salt("mallory"));
  EXPECT_NE(salt("mallory"), salt("eve"));
}

TEST(ScramServer, token_id_requires_the_tokenauth_extension) {
  const auto find = [](const std::string& name, bool is_token) {
    auto user = only(ScramMechanism::sha256, "id", "hmac")(name, false);
    if (!is_token || !user) return std::optional<ScramUser>();
    user->identity = {.user = "owner", .expires_at_ms = 77, .is_by_token = true};
    return user;
  };
  ScramServer server(ScramMechanism::sha256, find, {"secret"});
  ScramClient client(ScramMechanism::sha256, "id", "hmac", true);
  EXPECT_EQ(run(client, server)->user, "owner");
  ScramServer again(ScramMechanism::sha256, find, {"secret"});
  ScramClient plain(ScramMechanism::sha256, "id", "hmac");
  EXPECT_THAT(run(plain, again).error(), HasSubstr("unknown user id"));
}

TEST(ScramServer, rejects_malformed_messages) {
  const auto says = [](std::string_view first, std::string_view last) {
    ScramServer server(ScramMechanism::sha256, only(ScramMechanism::sha256, "u", "p"), {"secret"});
    const auto answer = server.step(as_bytes(first));
    if (!answer) return answer.error().for_log;
    const auto end = server.step(as_bytes(last));
    return end ? std::string("accepted") : end.error().for_log;
  };
  for (const auto* first : {"", "y,,n=u,r=a", "p=x,,n=u,r=a", "n,,n=u", "n,,n=,r=a", "n,,n=u,r=", "n,,r=a,n=u", "n,,,"})
    EXPECT_EQ(says(first, ""), "malformed client-first message") << first;
  EXPECT_EQ(says("n,a=root,n=u,r=a", ""), "the authorization id differs from the username");
  EXPECT_EQ(says("n,,n=u,r=a", "c=biws,r=a,p=AA=="), "nonce mismatch in the client-final message");
  EXPECT_EQ(says("n,,n=u,r=a", "c=biws,r=a"), "malformed client-final message");
  EXPECT_EQ(says(std::string(10'000, 'n'), ""), "the message is too long");
}

TEST(ScramClient, rejects_invalid_server_signature_and_low_iteration_count) {
  ScramClient client(ScramMechanism::sha256, "u", "p");
  const std::string first(as_text(client.step({})->answer));
  const std::string nonce = first.substr(first.find("r=") + 2);
  ASSERT_TRUE(client.step(to_bytes("r=" + nonce + "x,s=AAAA,i=4096")));
  EXPECT_THAT(client.step(to_bytes("v=AAAA")).error(), HasSubstr("impostor"));

  ScramClient weak(ScramMechanism::sha256, "u", "p");
  const std::string again(as_text(weak.step({})->answer));
  EXPECT_THAT(weak.step(to_bytes("r=" + again.substr(again.find("r=") + 2) + "x,s=AAAA,i=1")).error(),
              HasSubstr("requested 1 SCRAM iterations"));
}

TEST(Plain, checks_name_and_password) {
  const auto is_password = [](const std::string& user, std::string_view password) {
    return user == "alice" && password == "secret";
  };
  const auto says = [&](std::string_view message) {
    PlainServer server(is_password);
    const auto step = server.step(as_bytes(message));
    return step ? step->identity->user : step.error().for_client;
  };
  using namespace std::string_view_literals;
  EXPECT_EQ(says("\0alice\0secret"sv), "alice");
  EXPECT_EQ(says("alice\0alice\0secret"sv), "alice");
  EXPECT_THAT(says("bob\0alice\0secret"sv), HasSubstr("authorization id"));
  EXPECT_THAT(says("\0alice\0wrong"sv), HasSubstr("Invalid username or password"));
  EXPECT_THAT(says("\0bob\0secret"sv), HasSubstr("Invalid username or password"));
  EXPECT_THAT(says("\0\0secret"sv), HasSubstr("username not specified"));
  EXPECT_THAT(says("\0alice\0"sv), HasSubstr("password not specified"));
  EXPECT_THAT(says("alice\0secret"sv), HasSubstr("expected"));
  EXPECT_THAT(says("\0alice\0secret\0"sv), HasSubstr("expected"));

  PlainServer server(is_password);
  PlainClient client("alice", "secret");
  EXPECT_EQ(run(client, server)->user, "alice");
}

}  // namespace
}  // namespace moldau::sasl
