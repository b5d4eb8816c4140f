#include "objects/credential_sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <pugixml.hpp>

#include "base/text.h"
#include "objects/s3_address.h"
#include "objects/s3_responses.h"
#include "objects/time_formats.h"

namespace moldau::objects {
namespace {

using runtime::task;
using runtime::TransferRequest;

std::string variable(const CredentialSources& sources, const char* name, std::string fallback = "") {
  std::string value = sources.transfers.environment_variable(name);
  return value.empty() ? fallback : value;
}

std::string without_spaces(std::string_view text) { return std::string(trimmed(text)); }

std::unexpected<Error> unusable(std::string_view source, std::string_view reason,
                                ErrorKind kind = ErrorKind::misconfigured) {
  return fail(Error{kind, fmt::format("cannot get credentials from {}: {}", source, reason)});
}

// The key id and the token become parts of headers. Mounted secrets often end in a line break.
store_result<Credentials> checked(std::string_view source, Credentials credentials) {
  for (std::string* part : {&credentials.access_key_id, &credentials.secret_access_key, &credentials.session_token}) {
    *part = without_spaces(*part);
    if (part->find_first_of("\r\n") != std::string::npos) return unusable(source, "they contain a line break");
  }
  if (credentials.access_key_id.empty()) return unusable(source, "the access key id is missing");
  if (credentials.secret_access_key.empty()) return unusable(source, "the secret access key is missing");
  return credentials;
}

task<store_result<std::string>> read_token(const CredentialSources& sources, std::string source, std::string path) {
  const auto bytes = co_await sources.environment.files().read_external(std::move(path), 1 << 20);
  if (!bytes) co_return unusable(source, bytes.error().message());
  co_return without_spaces(as_text(*bytes));
}

// Returns the body. An error never quotes it, because it may echo a token.
task<store_result<std::string>> ask(const CredentialSources& sources, std::string source, TransferRequest request) {
  request.stop = sources.stop;
  const auto response = co_await sources.transfers.send(std::move(request));
  if (!response) co_return unusable(source, response.error().message, explain_transfer(response.error()).kind);
  if (response->status == 200) co_return std::string(as_text(response->body));
  const std::string code = error_code(*response);
  const bool is_transient =
      response->status >= 500 || response->status == 429 || code == "Throttling" || code == "IDPCommunicationError";
  co_return unusable(source, without_spaces(fmt::format("HTTP status {} {:.60}", response->status, code)),
                     is_transient ? ErrorKind::unavailable : ErrorKind::misconfigured);
}

TransferRequest local_request(std::string url) {
  return {.url = std::move(url), .bypasses_proxy = true, .connect_timeout_ms = 1000, .stall_timeout_ms = 2000};
}

store_result<Credentials> parse_json_credentials(std::string_view source, std::string_view text) {
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(text, error);
  if (error || !document.is_object()) return unusable(source, "the response is not a JSON object");
  const auto field = [&](const char* name) {
    const boost::json::value* const value = document.get_object().if_contains(name);
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
  };
  return checked(source,
                 {field("AccessKeyId"), field("SecretAccessKey"), field("Token"), from_iso_time(field("Expiration"))});
}

task<store_result<Credentials>> from_web_identity(const CredentialSources& sources, std::string token_path) {
  const std::string role = variable(sources, "AWS_ROLE_ARN");
  const std::string source = fmt::format("the web identity in AWS_WEB_IDENTITY_TOKEN_FILE for the role '{}'", role);
  if (role.empty()) co_return unusable(source, "set AWS_ROLE_ARN");
  MOLDAU_CO_TRY(const std::string token, co_await read_token(sources, source, std::move(token_path)));
  const std::string form = query_string({{"Action", "AssumeRoleWithWebIdentity"},
                                         {"Version", "2011-06-15"},
                                         {"RoleArn", role},
                                         {"RoleSessionName", variable(sources, "AWS_ROLE_SESSION_NAME", "moldau")},
                                         {"WebIdentityToken", token}});
  const std::string endpoint = variable(sources, "AWS_ENDPOINT_URL_STS");
  TransferRequest request{.method = "POST",
                          .url = endpoint.empty() ? "https://" + amazon_host("sts", sources.region) + "/" : endpoint,
                          .headers = {"Content-Type: application/x-www-form-urlencoded"},
                          .body = {.bytes = as_bytes(form), .size_bytes = form.size()}};
  if (!endpoint.empty()) request.trusted_certificates_path = sources.config.trusted_certificates_path;
  MOLDAU_CO_TRY(const std::string body, co_await ask(sources, source, std::move(request)));
  pugi::xml_document document;
  (void)document.load_buffer(body.data(), body.size());
  const pugi::xml_node found =
      document.document_element().child("AssumeRoleWithWebIdentityResult").child("Credentials");
  co_return checked(source, {found.child_value("AccessKeyId"), found.child_value("SecretAccessKey"),
                             found.child_value("SessionToken"), from_iso_time(found.child_value("Expiration"))});
}

Parameters ini_section(std::string_view text, std::string_view name) {
  Parameters values;
  bool is_inside = false;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size() - 1);
    const std::string line = without_spaces(text.substr(0, end + 1));
    text.remove_prefix(end + 1);
    if (line.starts_with('['))
      is_inside = without_spaces(line.substr(1, line.find(']') - 1)) == name;
    else if (const size_t equals = line.find('='); is_inside && equals != std::string::npos)
      values[lower_case(without_spaces(line.substr(0, equals)))] = line.substr(equals + 1);
  }
  return values;
}

// Null if no profile is set up.
task<std::optional<store_result<Credentials>>> from_profile(const CredentialSources& sources) {
  const std::string profile = variable(sources, "AWS_PROFILE", "default");
  const std::string home = variable(sources, "HOME");
  const std::pair<std::string, std::string> files[] = {
      {variable(sources, "AWS_SHARED_CREDENTIALS_FILE", home + "/.aws/credentials"), profile},
      {variable(sources, "AWS_CONFIG_FILE", home + "/.aws/config"),
       profile == "default" ? profile : "profile " + profile}};
  const std::string source = fmt::format("the profile '{}'", profile);
  const bool is_chosen = profile != "default" || !variable(sources, "AWS_SHARED_CREDENTIALS_FILE").empty();
  std::string reason = "it has no aws_access_key_id; other kinds of profiles are not supported";
  for (const auto& [path, section] : files) {
    const auto bytes = co_await sources.environment.files().read_external(path, 1 << 20);
    if (!bytes && path == files[0].first) reason = bytes.error().message();
    if (!bytes) continue;  // a service often cannot read its home directory
    Parameters values = ini_section(as_text(*bytes), section);
    if (values.contains("aws_access_key_id"))
      co_return checked(source,
                        {values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]});
  }
  if (is_chosen) co_return store_result<Credentials>(unusable(source, reason));
  co_return std::nullopt;
}

task<store_result<Credentials>> from_container(const CredentialSources& sources, std::string url) {
  const std::string source = "the container's credential endpoint";
  std::string token = variable(sources, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string path = variable(sources, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !path.empty()) {
    MOLDAU_CO_TRY(token, co_await read_token(sources, source, path));
  }
  TransferRequest request = local_request(std::move(url));
  request.stall_timeout_ms = 10'000;  // the agent may have to ask STS first
  if (!token.empty()) request.headers.push_back("Authorization: " + token);
  MOLDAU_CO_TRY(const std::string body, co_await ask(sources, source, std::move(request)));
  co_return parse_json_credentials(source, body);
}

task<store_result<Credentials>> from_instance(const CredentialSources& sources) {
  const std::string source = "the EC2 instance metadata service";
  if (lower_case(variable(sources, "AWS_EC2_METADATA_DISABLED")) == "true")
    co_return unusable(source, "AWS_EC2_METADATA_DISABLED is set");
  std::string endpoint = variable(sources, "AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254");
  if (endpoint.ends_with('/')) endpoint.pop_back();
  TransferRequest session = local_request(endpoint + "/latest/api/token");
  session.method = "PUT";
  session.headers.emplace_back("X-aws-ec2-metadata-token-ttl-seconds: 300");
  MOLDAU_CO_TRY(const std::string token, co_await ask(sources, source, std::move(session)));
  TransferRequest request = local_request(endpoint + "/latest/meta-data/iam/security-credentials/");
  request.headers.push_back("X-aws-ec2-metadata-token: " + uri_encode(without_spaces(token), "=+/"));
  MOLDAU_CO_TRY(const std::string role, co_await ask(sources, source, request));
  request.url += uri_encode(without_spaces(role), "+=,@");
  MOLDAU_CO_TRY(const std::string body, co_await ask(sources, source, std::move(request)));
  co_return parse_json_credentials(source, body);
}

}  // namespace

task<store_result<Credentials>> find_credentials(const CredentialSources& sources) {
  const metadata::RemoteStoreConfig& config = sources.config;
  if (!config.access_key_id.empty())
    co_return checked("the settings", {config.access_key_id, config.secret_access_key});
  if (const std::string id = variable(sources, "AWS_ACCESS_KEY_ID"); !id.empty())
    co_return checked("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                      {id, variable(sources, "AWS_SECRET_ACCESS_KEY"), variable(sources, "AWS_SESSION_TOKEN")});
  if (const std::string path = variable(sources, "AWS_WEB_IDENTITY_TOKEN_FILE"); !path.empty())
    co_return co_await from_web_identity(sources, path);
  std::optional<store_result<Credentials>> profile = co_await from_profile(sources);
  if (profile) co_return std::move(*profile);
  const std::string relative = variable(sources, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string url =
      relative.empty() ? variable(sources, "AWS_CONTAINER_CREDENTIALS_FULL_URI") : "http://169.254.170.2" + relative;
  if (!url.empty()) co_return co_await from_container(sources, url);

  store_result<Credentials> instance = co_await from_instance(sources);
  if (instance || instance.error().kind == ErrorKind::canceled) co_return instance;
  co_return fail(Error{ErrorKind::misconfigured,
                       "no credentials; set moldau.remote.store.access.key.id and "
                       "moldau.remote.store.secret.access.key, or give this machine or pod a role (" +
                           instance.error().message + ")"});
}

}  // namespace moldau::objects
