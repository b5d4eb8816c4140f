#include "security/oauth/access_token_retriever.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/system/error_code.hpp>
#include <boost/url/encode.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <utility>

#include "base/base64.h"
#include "base/human_readable.h"
#include "base/text.h"
#include "runtime/backoff.h"
#include "security/sasl/crypto.h"
#include "security/sasl/jwt_signing.h"

namespace moldau::oauth {

using runtime::task;
using runtime::TransferRequest;

namespace {

constexpr std::string_view endpoint_key = "sasl.oauthbearer.token.endpoint.url";
constexpr uint64_t max_file_bytes = 1 << 20;

// Encodes as application/x-www-form-urlencoded.
std::string form_encode(std::string_view text) {
  static constexpr auto unreserved = boost::urls::unreserved_chars - '~' + '*';
  return boost::urls::encode(text, unreserved, boost::urls::encoding_opts(/*space_as_plus_=*/true));
}

std::optional<boost::json::object> parse_object(std::string_view text) {
  boost::system::error_code error;
  auto value = boost::json::parse(text, error);
  if (error || !value.is_object()) return std::nullopt;
  return std::move(value.get_object());
}

std::string string_member(const boost::json::object& object, std::string_view name) {
  const auto* value = object.if_contains(name);
  return value && value->is_string() ? std::string(value->get_string()) : std::string();
}

// Formats the provider's error response: {"error": "invalid_client", "error_description": ...} (RFC 6749, section 5.2).
std::string error_details(std::string_view body) {
  constexpr size_t max_length = 200;
  const auto response = parse_object(body);
  if (!response) return "";
  std::string reason = string_member(*response, "error");
  if (const auto description = string_member(*response, "error_description"); !description.empty())
    reason += ": " + description;
  return reason.empty() ? "" : " (" + printable(reason.substr(0, max_length)) + ")";
}

result<AssertionSettings, std::string> read_assertion_settings(const Settings& settings) {
  AssertionSettings assertion;
  assertion.file = settings.get_string_or("sasl.oauthbearer.assertion.file", "");
  if (!assertion.file.empty()) return assertion;
  assertion.template_file = settings.get_string_or("sasl.oauthbearer.assertion.template.file", "");
  assertion.algorithm = settings.get_string_or("sasl.oauthbearer.assertion.algorithm", "RS256");
  if (assertion.algorithm != "RS256" && assertion.algorithm != "ES256")
    return fail(
        fmt::format("sasl.oauthbearer.assertion.algorithm: '{}' is neither RS256 nor ES256", assertion.algorithm));
  assertion.private_key_file = settings.get_string_or("sasl.oauthbearer.assertion.private.key.file", "");
  if (assertion.private_key_file.empty())
    return fail(
        std::string("sasl.oauthbearer.assertion.private.key.file: a private key is required to sign the assertion"));
  assertion.private_key_passphrase = settings.get_string_or("sasl.oauthbearer.assertion.private.key.passphrase", "");
  assertion.audience = settings.get_string("sasl.oauthbearer.assertion.claim.aud");
  assertion.issuer = settings.get_string("sasl.oauthbearer.assertion.claim.iss");
  assertion.subject = settings.get_string("sasl.oauthbearer.assertion.claim.sub");
  MOLDAU_TRY(assertion.expires_s, settings.get_int_or("sasl.oauthbearer.assertion.claim.exp.seconds", 300));
  MOLDAU_TRY(assertion.not_before_s, settings.get_int_or("sasl.oauthbearer.assertion.claim.nbf.seconds", 60));
  assertion.include_jti = settings.get_bool("sasl.oauthbearer.assertion.claim.jti.include");
  return assertion;
}

}  // namespace

result<TokenSettings, std::string> read_token_settings(const Settings::Map& configs, const sasl::LoginModule& login) {
  const Settings settings(configs);
  TokenSettings token;
  MOLDAU_TRY(token.url, settings.get_url(endpoint_key));
  if (path_of_file_url(token.url)) return token;
  const auto config_or_option = [&](std::string_view key, std::string_view option) {
    return settings.get_string_or(key, login.option(option).value_or(""));
  };
  token.client_id = config_or_option("sasl.oauthbearer.client.credentials.client.id", "clientId");
  token.client_secret = config_or_option("sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
  token.scope = config_or_option("sasl.oauthbearer.scope", "scope");
  token.truststore = read_truststore_config(login);
  token.urlencode_header = settings.get_bool("sasl.oauthbearer.header.urlencode");
  MOLDAU_TRY(token.connect_timeout_ms, settings.get_int_or("sasl.login.connect.timeout.ms", 10'000));
  MOLDAU_TRY(token.read_timeout_ms, settings.get_int_or("sasl.login.read.timeout.ms", 10'000));
  MOLDAU_TRY(token.retry_backoff_ms, settings.get_int_or("sasl.login.retry.backoff.ms", 100));
  MOLDAU_TRY(token.retry_backoff_max_ms, settings.get_int_or("sasl.login.retry.backoff.max.ms", 10'000));

  const std::string retriever = settings.get_string_or("sasl.oauthbearer.jwt.retriever.class", "");
  if (retriever.ends_with(".JwtBearerJwtRetriever"))
    token.grant = TokenSettings::Grant::jwt_bearer;
  else if (!retriever.empty() && !retriever.ends_with(".DefaultJwtRetriever") &&
           !retriever.ends_with(".ClientCredentialsJwtRetriever"))
    return fail(
        fmt::format("sasl.oauthbearer.jwt.retriever.class: {} is not supported; remove this setting", retriever));
  else if (settings.get_string("sasl.oauthbearer.assertion.file") ||
           settings.get_string("sasl.oauthbearer.assertion.claim.iss"))
    token.grant = TokenSettings::Grant::client_assertion;
  if (token.grant != TokenSettings::Grant::client_secret) {
    MOLDAU_TRY(token.assertion, read_assertion_settings(settings));
  } else if (token.client_id.empty() || token.client_secret.empty()) {
    return fail(
        std::string("sasl.oauthbearer.client.credentials.client.id: required for OAUTHBEARER, together with "
                    "sasl.oauthbearer.client.credentials.client.secret"));
  }
  return token;
}

task<result<std::string, std::string>> AccessTokenRetriever::token() {
  const runtime::Mutex::Guard guard = co_await refresh_mutex_.lock();  // concurrent callers share one request
  if (!token_.empty() && environment_.wall_clock_ms() < refresh_at_ms_) co_return std::string(token_);
  auto fetched = co_await retrieve();
  if (fetched) cache_token(*fetched);
  co_return fetched;
}

// An opaque (non-JWT) token has no known expiry, so it is not cached.
void AccessTokenRetriever::cache_token(const std::string& token) {
  token_.clear();
  const auto claims_begin = token.find('.') + 1;
  const auto claims_end = token.find('.', claims_begin);
  if (claims_begin == 0 || claims_end == std::string::npos) return;
  const auto bytes = from_base64url(std::string_view(token).substr(claims_begin, claims_end - claims_begin));
  const auto claims = bytes ? parse_object(as_text(*bytes)) : std::nullopt;
  const auto* expires = claims ? claims->if_contains("exp") : nullptr;
  if (!expires || !expires->is_int64() || expires->get_int64() > INT64_MAX / 1000) return;
  const int64_t now_ms = environment_.wall_clock_ms();
  const int64_t lifetime_ms = std::max<int64_t>(expires->get_int64() * 1000 - now_ms, 0);
  token_ = token;
  refresh_at_ms_ = now_ms + lifetime_ms / 5 * 4;
}

task<result<std::string, std::string>> AccessTokenRetriever::retrieve() {
  if (auto path = path_of_file_url(settings_.url)) co_return co_await read_token_file(endpoint_key, std::move(*path));
  std::string form;
  const auto request = co_await make_request(form);
  if (!request) co_return fail(std::string(request.error()));
  const int64_t timeout_ms = std::min<int64_t>(settings_.retry_backoff_max_ms, INT32_MAX);
  runtime::Backoff backoff({settings_.retry_backoff_ms, timeout_ms}, nullptr,
                           runtime::Shard::current().now_us() + timeout_ms * 1000);
  while (true) {
    auto token = co_await request_token(*request);
    if (token) co_return std::move(*token);
    if (token.error().is_fatal || !co_await backoff.wait())
      co_return fail(fmt::format("{}: {} {}", endpoint_key, without_userinfo(settings_.url), token.error().reason));
  }
}

task<result<std::string, AccessTokenRetriever::TokenError>> AccessTokenRetriever::request_token(
    const TransferRequest& request) {
  const auto response = co_await environment_.transfers().send(request);
  if (!response) co_return fail(TokenError{"did not respond: " + response.error().message});
  const bool is_success = response->status == 200 || response->status == 201;
  if (!is_success) {
    const bool is_retriable = response->status >= 500 || response->status == 408 || response->status == 429;
    co_return fail(
        TokenError{fmt::format("returned HTTP status {}{}", response->status, error_details(as_text(response->body))),
                   !is_retriable});
  }
  if (const auto body = parse_object(as_text(response->body)))
    for (const std::string_view name : {"access_token", "id_token"})
      if (const std::string text = string_member(*body, name); !trimmed(text).empty())
        co_return std::string(trimmed(text));
  co_return fail(TokenError{"returned no access_token", true});
}

// The request's body points into `form`.
task<result<TransferRequest, std::string>> AccessTokenRetriever::make_request(std::string& form) {
  MOLDAU_CO_TRY(std::string trusted, co_await load_truststore(environment_.files(), settings_.truststore));
  TransferRequest request{.method = "POST",
                          .url = settings_.url,
                          .headers = {"Accept: application/json", "Cache-Control: no-cache",
                                      "Content-Type: application/x-www-form-urlencoded"},
                          .trusted_certificates = std::move(trusted),
                          .connect_timeout_ms = settings_.connect_timeout_ms,
                          .timeout_ms = settings_.connect_timeout_ms + settings_.read_timeout_ms};
  if (settings_.grant == TokenSettings::Grant::client_secret) {
    const auto encode = [&](const std::string& text) { return settings_.urlencode_header ? form_encode(text) : text; };
    const std::string credentials = encode(settings_.client_id) + ":" + encode(settings_.client_secret);
    request.headers.push_back("Authorization: Basic " + to_base64(as_bytes(credentials)));
    form = "grant_type=client_credentials";
  } else {
    MOLDAU_CO_TRY(const std::string assertion, co_await make_assertion());
    if (settings_.grant == TokenSettings::Grant::jwt_bearer) {
      form = "grant_type=" + form_encode("urn:ietf:params:oauth:grant-type:jwt-bearer") +
             "&assertion=" + form_encode(assertion);
    } else {
      form = "grant_type=client_credentials&client_assertion_type=" +
             form_encode("urn:ietf:params:oauth:client-assertion-type:jwt-bearer") +
             "&client_assertion=" + form_encode(assertion);
      if (!settings_.client_id.empty()) form += "&client_id=" + form_encode(settings_.client_id);
    }
  }
  if (!settings_.scope.empty()) form += "&scope=" + form_encode(settings_.scope);
  request.body = {.bytes = as_bytes(form), .size_bytes = form.size()};
  co_return request;
}

task<result<std::string, std::string>> AccessTokenRetriever::make_assertion() {
  const AssertionSettings& assertion = settings_.assertion;
  if (!assertion.file.empty()) co_return co_await read_token_file("sasl.oauthbearer.assertion.file", assertion.file);
  boost::json::object header;
  boost::json::object claims;
  if (assertion.audience) claims["aud"] = *assertion.audience;
  if (assertion.issuer) claims["iss"] = *assertion.issuer;
  if (assertion.subject) claims["sub"] = *assertion.subject;
  if (!assertion.template_file.empty()) {
    constexpr std::string_view key = "sasl.oauthbearer.assertion.template.file";
    MOLDAU_CO_TRY(const std::string text, co_await read_token_file(key, assertion.template_file));
    const auto template_json = parse_object(text);
    if (!template_json) co_return fail(fmt::format("{}: {} is not a JSON object", key, assertion.template_file));
    for (const auto& [name, target] : {std::pair("header", &header), std::pair("payload", &claims)})
      if (const auto* part = template_json->if_contains(name); part && part->is_object())
        for (const auto& [member, value] : part->get_object()) (*target)[member] = value;
  }
  header["alg"] = assertion.algorithm;
  header["typ"] = "JWT";
  const int64_t now_s = environment_.wall_clock_ms() / 1000;
  claims["iat"] = now_s;
  claims["exp"] = now_s + assertion.expires_s;
  claims["nbf"] = now_s - assertion.not_before_s;
  if (assertion.include_jti) claims["jti"] = runtime::random_uuid(environment_).to_string();

  constexpr std::string_view key = "sasl.oauthbearer.assertion.private.key.file";
  MOLDAU_CO_TRY(const std::string private_key, co_await read_token_file(key, assertion.private_key_file));
  auto token = sasl::sign_jwt(boost::json::serialize(header), boost::json::serialize(claims),
                              *sasl::find_signature_algorithm(assertion.algorithm), private_key,
                              assertion.private_key_passphrase);
  if (!token) co_return fail(fmt::format("{}: {} {}", key, assertion.private_key_file, token.error()));
  co_return std::move(*token);
}

task<result<std::string, std::string>> AccessTokenRetriever::read_token_file(std::string_view key, std::string path) {
  const auto bytes = co_await environment_.files().read_external(std::move(path), max_file_bytes);
  if (!bytes) co_return fail(fmt::format("{}: {}", key, bytes.error().message()));
  co_return std::string(trimmed(as_text(*bytes)));
}

}  // namespace moldau::oauth
