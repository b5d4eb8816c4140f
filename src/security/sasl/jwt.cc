#include "security/sasl/jwt.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/system/error_code.hpp>
#include <cmath>
#include <utility>

#include "base/base64.h"
#include "base/human_readable.h"

namespace moldau::sasl {
namespace {

std::unexpected<JwtError> reject(std::string reason) { return fail(JwtError{std::move(reason), std::nullopt}); }

// Truncates and sanitizes an untrusted string for logging.
std::string quoted_claim(std::string_view text) {
  constexpr std::size_t max_length = 100;
  return "'" + printable(text.substr(0, max_length)) + (text.size() > max_length ? "...'" : "'");
}

std::optional<boost::json::object> decoded_object(std::string_view part) {
  const auto bytes = from_base64url(part);
  if (!bytes) return std::nullopt;
  boost::system::error_code error;
  auto value = boost::json::parse(as_text(*bytes), error);
  if (error || !value.is_object()) return std::nullopt;
  return std::move(value.get_object());
}

std::string_view text_of(const boost::json::string& text) { return {text.data(), text.size()}; }

std::optional<std::string_view> string_claim(const boost::json::object& claims, std::string_view name) {
  const auto* value = claims.if_contains(name);
  if (!value || !value->is_string()) return std::nullopt;
  return text_of(value->get_string());
}

// Converts a NumericDate (possibly fractional seconds since the epoch). Returns nullopt if the claim is missing or
// invalid.
std::optional<int64_t> time_claim_ms(const boost::json::object& claims, std::string_view name) {
  constexpr double max_seconds = 1e12;  // in the far future, but does not overflow in milliseconds
  const auto* value = claims.if_contains(name);
  if (!value || !value->is_number()) return std::nullopt;
  const double seconds = std::floor(value->to_number<double>());
  if (!(seconds >= 0 && seconds <= max_seconds)) return std::nullopt;
  return static_cast<int64_t>(seconds) * 1000;
}

bool matches_any(const boost::json::object& claims, std::string_view name, const std::vector<std::string>& expected) {
  const auto is_expected = [&](const boost::json::value& value) {
    return value.is_string() && std::ranges::find(expected, text_of(value.get_string())) != expected.end();
  };
  const auto* value = claims.if_contains(name);
  if (!value) return false;
  return value->is_array() ? std::ranges::any_of(value->get_array(), is_expected) : is_expected(*value);
}

bool is_blank_text(std::string_view text) { return text.find_first_not_of(" \t\r\n") == std::string_view::npos; }

// The scope claim is optional. If it is a string, it must not be blank; if it is an array, it must contain distinct,
// non-blank strings.
bool has_valid_scope(const boost::json::object& claims, std::string_view name) {
  const auto* value = claims.if_contains(name);
  if (!value) return true;
  if (value->is_string()) return !is_blank_text(text_of(value->get_string()));
  if (!value->is_array()) return true;
  std::vector<std::string_view> scopes;
  for (const auto& scope : value->get_array()) {
    if (!scope.is_string() || is_blank_text(text_of(scope.get_string()))) return false;
    scopes.push_back(text_of(scope.get_string()));
  }
  std::ranges::sort(scopes);
  return std::ranges::adjacent_find(scopes) == scopes.end();
}

result<void, JwtError> check_time_claims(const boost::json::object& claims, const JwtRules& rules, int64_t now_ms) {
  const auto expiration_ms = time_claim_ms(claims, "exp");
  const auto issued_at_ms = time_claim_ms(claims, "iat");
  if (!expiration_ms) return reject("missing or invalid exp claim");
  if (!issued_at_ms) return reject("missing or invalid iat claim");
  if (now_ms - rules.clock_skew_ms >= *expiration_ms) return reject("expired at " + format_timestamp(*expiration_ms));
  if (*expiration_ms < *issued_at_ms) return reject("exp claim is earlier than iat");
  if (!claims.contains("nbf")) return {};
  const auto not_before = time_claim_ms(claims, "nbf");
  if (!not_before) return reject("invalid nbf claim");
  if (*expiration_ms < *not_before) return reject("exp claim is earlier than nbf");
  if (now_ms + rules.clock_skew_ms < *not_before) return reject("not valid before " + format_timestamp(*not_before));
  return {};
}

result<VerifiedJwt, JwtError> check_claims(const boost::json::object& claims, const JwtRules& rules, int64_t now_ms) {
  MOLDAU_CHECK(check_time_claims(claims, rules, now_ms));
  if (rules.expected_issuer && string_claim(claims, "iss") != *rules.expected_issuer)
    return reject("issuer (iss) " + quoted_claim(string_claim(claims, "iss").value_or("")) +
                  " does not match sasl.oauthbearer.expected.issuer");
  if (!rules.expected_audiences.empty() && !matches_any(claims, "aud", rules.expected_audiences))
    return reject("audience (aud) does not match sasl.oauthbearer.expected.audience");
  if (!has_valid_scope(claims, rules.scope_claim))
    return reject("scope claim " + quoted_claim(rules.scope_claim) + " has an empty or duplicate value");
  auto subject = string_claim(claims, rules.subject_claim).value_or("");
  if (is_blank_text(subject)) return reject("missing or empty subject claim " + quoted_claim(rules.subject_claim));
  subject.remove_prefix(subject.find_first_not_of(" \t\r\n"));
  subject = subject.substr(0, subject.find_last_not_of(" \t\r\n") + 1);
  return VerifiedJwt{std::string(subject), *time_claim_ms(claims, "exp")};
}

}  // namespace

result<VerifiedJwt, JwtError> verify_jwt(std::string_view token, const JsonWebKeys& keys, const JwtRules& rules,
                                         int64_t now_ms) {
  const auto header_end = token.find('.');
  const auto claims_end = token.find('.', header_end + 1);
  if (header_end == std::string_view::npos || claims_end == std::string_view::npos)
    return reject("malformed JWT: missing header, claims or signature");
  const auto header = decoded_object(token.substr(0, header_end));
  const auto signature = from_base64url(token.substr(claims_end + 1));
  if (!header || !signature) return reject("malformed JWT: cannot decode the header or signature");
  if (header->contains("crit")) return reject("unsupported critical header extensions (crit)");

  const auto algorithm_name = string_claim(*header, "alg").value_or("");
  const auto* algorithm = find_signature_algorithm(algorithm_name);
  if (!algorithm)
    return reject("unsupported signature algorithm " + quoted_claim(algorithm_name) +
                  "; expected RS, PS or ES with 256, 384 or 512");
  const auto key_id = string_claim(*header, "kid");
  bool is_key_known = false;
  const bool is_signature_valid = std::ranges::any_of(keys, [&](const JsonWebKey& key) {
    if ((key_id && key.id() != *key_id) || !key.supports(*algorithm)) return false;
    is_key_known = true;
    return key.verify(*algorithm, as_bytes(token.substr(0, claims_end)), *signature);
  });
  if (!is_key_known && key_id)
    return fail(JwtError{"the JWKS has no key with id " + quoted_claim(*key_id), std::string(*key_id)});
  if (!is_signature_valid) return reject("invalid signature");

  const auto claims = decoded_object(token.substr(header_end + 1, claims_end - header_end - 1));
  if (!claims) return reject("malformed JWT: cannot decode the claims");
  return check_claims(*claims, rules, now_ms);
}

}  // namespace moldau::sasl
