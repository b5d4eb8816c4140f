#include "security/sasl/jwt.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "base/base64.h"
#include "security/sasl/tokens_for_test.h"

namespace moldau::sasl {
namespace {

constexpr int64_t issued_ms = 1'700'000'000'000;
constexpr int64_t expires_ms = 1'700'003'600'000;

JwtRules strict_rules() { return {.expected_issuer = "https://id.example", .expected_audiences = {"none", "kafka"}}; }

JsonWebKeys test_keys() { return *parse_json_web_keys(read_token_test_data(MOLDAU_SOURCE_DIR).front()); }

// Returns why a token with these claims is rejected; empty if it is accepted.
std::string rejection_reason(std::string_view claims, const JwtRules& rules = strict_rules(),
                             int64_t now_ms = issued_ms) {
  const auto verified = verify_jwt(make_signed_token(claims), test_keys(), rules, now_ms);
  return verified ? "" : verified.error().reason;
}

// Returns a valid claim set, with `claim_override` (`"name":value`) added or substituted.
std::string claims_with(std::string_view claim_override) {
  std::string claims = "{" + std::string(claim_override);
  for (const std::string_view default_claim : {R"("iss":"https://id.example")", R"("aud":"kafka")", R"("sub":"alice")",
                                               R"("iat":1700000000)", R"("exp":1700003600)"})
    if (default_claim.substr(0, 5) != claim_override.substr(0, 5))
      claims += (claims == "{" ? "" : ",") + std::string(default_claim);
  return claims + "}";
}

TEST(Jwt, is_verified_with_each_algorithm) {
  const auto lines = read_token_test_data(MOLDAU_SOURCE_DIR);
  for (size_t i = 1; i < lines.size(); ++i) {
    auto token = lines[i];
    const auto verified = verify_jwt(token, test_keys(), strict_rules(), issued_ms);
    ASSERT_TRUE(verified) << verified.error().reason << ": " << token;
    EXPECT_EQ(verified->subject, "alice");
    EXPECT_EQ(verified->expires_at_ms, expires_ms);

    char& forged = token[token.rfind('.') + 10];
    forged = forged == 'A' ? 'B' : 'A';
    EXPECT_EQ(verify_jwt(token, test_keys(), strict_rules(), issued_ms).error().reason, "invalid signature");
  }
}

TEST(Jwt, verifies_rfc_example_signatures) {
  std::ifstream file(MOLDAU_SOURCE_DIR "/src/security/sasl/testdata/signatures.txt");
  int examples = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    std::istringstream fields(line);
    std::string algorithm;
    std::string key;
    std::string token;
    fields >> algorithm >> key >> token;
    const auto keys = parse_json_web_keys("{\"keys\":[" + key + "]}");
    ASSERT_TRUE(keys) << keys.error();
    const auto dot = token.rfind('.');
    EXPECT_TRUE(keys->front().verify(*find_signature_algorithm(algorithm), as_bytes(token.substr(0, dot)),
                                     *from_base64url(token.substr(dot + 1))))
        << algorithm;
    ++examples;
  }
  EXPECT_EQ(examples, 3);
}

TEST(Jwt, claims_are_validated) {
  EXPECT_EQ(rejection_reason(claims_with("")), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("iss":"https://evil")")),
            "issuer (iss) 'https://evil' does not match sasl.oauthbearer.expected.issuer");
  EXPECT_EQ(rejection_reason(claims_with(R"("aud":["else"])")),
            "audience (aud) does not match sasl.oauthbearer.expected.audience");
  EXPECT_EQ(rejection_reason(claims_with(R"("aud":["else","kafka"])")), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("aud":["else"],"iss":"x")"), JwtRules{}), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("sub":" ")")), "missing or empty subject claim 'sub'");
  EXPECT_EQ(rejection_reason(claims_with(R"("client_id":"bob","sub":"")"), {.subject_claim = "client_id"}), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("exp":null)")), "missing or invalid exp claim");
  EXPECT_EQ(rejection_reason(claims_with(R"("iat":"soon")")), "missing or invalid iat claim");
  EXPECT_EQ(rejection_reason(claims_with(R"("iat":1700003601)")), "exp claim is earlier than iat");
  EXPECT_NE(rejection_reason(claims_with(R"("scope":["a","a"])")), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("scope":["a","b"])")), "");
}

TEST(Jwt, time_checks_allow_clock_skew) {
  EXPECT_EQ(rejection_reason(claims_with(""), strict_rules(), expires_ms + 29'999), "");
  EXPECT_EQ(rejection_reason(claims_with(""), strict_rules(), expires_ms + 30'000),
            "expired at 2023-11-14T23:13:20.000Z");
  EXPECT_EQ(rejection_reason(claims_with(R"("nbf":1700000030)")), "");
  EXPECT_EQ(rejection_reason(claims_with(R"("nbf":1700000031)")), "not valid before 2023-11-14T22:13:51.000Z");
}

TEST(Jwt, requires_a_signature_by_a_known_public_key) {
  const auto reason = [](std::string_view header, std::string_view key_set) {
    const auto token = to_base64url(as_bytes(header)) + "." + to_base64url(as_bytes(claims_with(""))) + ".";
    return verify_jwt(token, *parse_json_web_keys(key_set), strict_rules(), issued_ms).error().reason;
  };
  const auto keys = read_token_test_data(MOLDAU_SOURCE_DIR).front();
  for (const std::string algorithm : {"none", "NONE", "HS256", ""})
    EXPECT_TRUE(reason(R"({"alg":")" + algorithm + "\"}", keys).starts_with("unsupported signature algorithm '"))
        << algorithm;
  EXPECT_EQ(reason(R"({"alg":"RS256"})", keys), "invalid signature");
  EXPECT_NE(reason(R"({"alg":"RS256","crit":["b64"]})", keys).find("(crit)"), std::string::npos);

  const auto unknown = verify_jwt(make_signed_token(claims_with(""), "new"), test_keys(), strict_rules(), issued_ms);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().unknown_key_id, "new");
  // The key id is known, but the key is for a different algorithm.
  EXPECT_FALSE(verify_jwt(make_signed_token(claims_with(""), "P-384"), test_keys(), strict_rules(), issued_ms));
}

TEST(Jwt, is_rejected_if_malformed) {
  for (const std::string_view token : {"", ".", "..", "a.b.c", "e30.e30.", "e30.e30.AA.AA", "bnVsbA.e30."})
    EXPECT_FALSE(verify_jwt(token, test_keys(), strict_rules(), issued_ms)) << token;
}

TEST(JsonWebKeys, unusable_keys_are_skipped) {
  EXPECT_EQ(test_keys().size(), 4);
  EXPECT_EQ(parse_json_web_keys("{").error(), "is not JSON");
  EXPECT_FALSE(parse_json_web_keys("[]"));
  EXPECT_FALSE(parse_json_web_keys(R"({"keys":[{"kty":"oct","k":"AAAA"},{"kty":"RSA","n":"AQAB","e":"AQAB"}]})"));
  const auto keys = read_token_test_data(MOLDAU_SOURCE_DIR).front();
  auto for_encryption = keys;
  for (size_t position = 0; (position = for_encryption.find("\"sig\"", position)) != std::string::npos;)
    for_encryption.replace(position, 5, "\"enc\"");
  EXPECT_FALSE(parse_json_web_keys(for_encryption));
}

TEST(Base64url, accepts_only_canonical_encodings) {
  for (const std::string_view text : {"", "AA", "AAA", "_-8", "AAAA"}) {
    const auto bytes = from_base64url(text);
    ASSERT_TRUE(bytes) << text;
    EXPECT_EQ(to_base64url(*bytes), text);
  }
  for (const std::string_view text : {"A", "AB", "AA==", "+/8", "A A"}) EXPECT_FALSE(from_base64url(text)) << text;
}

}  // namespace
}  // namespace moldau::sasl
