#include "serde/registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/url/encode.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <boost/url/url.hpp>
#include <chrono>
#include <set>

#include "base/base64.h"
#include "base/human_readable.h"
#include "base/text.h"
#include "runtime/real/curl_session.h"
#include "serde/json_node.h"

namespace moldau::serde {

namespace {

using ErrorKind = RegistryError::Kind;

std::vector<std::string_view> split_urls(std::string_view list) {
  std::vector<std::string_view> urls;
  for (const std::string_view part : parts_of(list, ',')) {
    std::string_view url = trimmed(part);
    while (url.ends_with('/')) url.remove_suffix(1);
    urls.push_back(url);
  }
  return urls;
}

std::string version_path(std::string_view subject, std::string_view version) {
  const auto escaped = [](std::string_view text) { return boost::urls::encode(text, boost::urls::unreserved_chars); };
  return fmt::format("/subjects/{}/versions/{}", escaped(subject), escaped(version));
}

std::string excerpt(std::string_view text) { return printable(text.substr(0, 200)); }

}  // namespace

result<void, std::string> check_registry_url(std::string_view url) {
  for (const std::string_view text : split_urls(url)) {
    const auto parsed = boost::urls::parse_uri(text);
    if (!parsed || (parsed->scheme() != "http" && parsed->scheme() != "https") || parsed->host().empty() ||
        parsed->has_query() || parsed->has_fragment())
      return fail(std::string("the schema registry's URL must have the form http://host:8081 or https://host/path"));
    // Otherwise a part of the password would count as the host or path, and appear in errors.
    if (std::ranges::count(text, '@') > (parsed->has_userinfo() ? 1 : 0))
      return fail(std::string("a password in the schema registry's URL must be percent-encoded, as in %2F and %40"));
  }
  return {};
}

Dependencies Dependencies::real() {
  return {
      .fetch = [](const runtime::TransferRequest& request) { return runtime::real::CurlSession().perform(request); },
      .now_ms =
          [] {
            const auto now = std::chrono::steady_clock::now().time_since_epoch();
            return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
          }};
}

// The requests for one schema, which share a deadline and the limits.
class Registry::Lookup {
 public:
  explicit Lookup(Registry& registry)
      : registry_(registry), deadline_ms_(registry.dependencies_.now_ms() + registry.options_.timeout_ms) {}

  // `what` names the schema in errors.
  result<RegisteredSchema, RegistryError> fetch_schema(const std::string& path, const std::string& what) {
    MOLDAU_TRY(const JsonNode response, get(path, what));
    const std::string_view type = response.text_of("schemaType");
    if (type == "PROTOBUF" || type == "JSON")
      found_.source.format = type == "JSON" ? Format::json : Format::protobuf;
    else if (!type.empty() && type != "AVRO" && type != "null")
      return unusable(fmt::format("{} has the unsupported type {}", what, excerpt(type)));
    if (const JsonNode* id = response.find("id"); id != nullptr && std::in_range<int32_t>(id->integer().value_or(0)))
      found_.id = static_cast<int32_t>(id->integer().value_or(0));
    MOLDAU_TRY(found_.source.text, add_references(response, what));
    return std::move(found_);
  }

  // Confluent's API knows only Apicurio's content ids. Other registries have one kind of id.
  result<int64_t, RegistryError> content_id_of(int64_t global_id, const std::string& what) {
    if (!registry_.servers_.front().url.contains("/apis/ccompat/")) return global_id;
    MOLDAU_TRY(const JsonNode response,
               get(fmt::format("/apis/registry/v3/search/versions?globalId={}", global_id), what));
    if (const JsonNode* versions = response.find("versions"))
      for (const JsonNode& version : versions->children)
        if (const JsonNode* id = version.find("contentId"); id != nullptr && id->integer()) return *id->integer();
    return fail(RegistryError{ErrorKind::not_found, fmt::format("the registry has no {}", what)});
  }

 private:
  static std::unexpected<RegistryError> unusable(std::string message) {
    return fail(RegistryError{ErrorKind::unusable, std::move(message)});
  }

  // Returns the schema text of `response`, after collecting what it refers to.
  result<std::string, RegistryError> add_references(const JsonNode& response, const std::string& what) {
    const JsonNode* text = response.find("schema");
    if (text == nullptr || text->kind != JsonNode::Kind::string)
      return unusable(fmt::format("the registry's response for {} contains no schema", what));
    const JsonNode* references = response.find("references");
    if (references == nullptr) return text->text;
    for (const JsonNode& reference : references->children) {
      const std::string name(reference.text_of("name"));
      // A cycle ends here. Whether it is valid depends on the format.
      if (!seen_names_.insert(name).second) continue;
      if (seen_names_.size() > max_references)
        return unusable(fmt::format("the schema has more than {} references", max_references));
      const std::string_view subject = reference.text_of("subject");
      const std::string_view version = reference.text_of("version") == "-1" ? "latest" : reference.text_of("version");
      const std::string inner =
          fmt::format("version {} of the referenced subject {}", excerpt(version), excerpt(subject));
      // Confluent's registry hides a deleted subject unless asked, although schemas may still refer to it.
      MOLDAU_TRY(const JsonNode referenced, get(version_path(subject, version) + "?deleted=true", inner));
      MOLDAU_TRY(std::string referenced_text, add_references(referenced, inner));
      found_.source.references.push_back({name, std::move(referenced_text)});
    }
    return text->text;
  }

  // Tries each server until one responds.
  result<JsonNode, RegistryError> get(const std::string& path, const std::string& what) {
    std::vector<Server>& servers = registry_.servers_;
    for (size_t untried = servers.size();; --untried) {
      auto response = get_from(servers.front(), path, what, untried);
      if (response || response.error().kind != ErrorKind::unavailable) return response;
      std::ranges::rotate(servers, servers.begin() + 1);
      if (untried == 1) return response;
    }
  }

  result<JsonNode, RegistryError> get_from(const Server& server, const std::string& path, const std::string& what,
                                           size_t untried_servers) {
    const auto unavailable = [&server](std::string_view reason) {
      return fail(RegistryError{ErrorKind::unavailable, fmt::format("the registry at {} {}", server.url, reason)});
    };
    const int64_t timeout_ms =
        (deadline_ms_ - registry_.dependencies_.now_ms()) / static_cast<int64_t>(untried_servers);
    if (timeout_ms <= 0) return unavailable("did not respond in time");
    const size_t base_bytes = path.starts_with("/apis/") ? server.url.find("/apis/ccompat/") : std::string::npos;
    runtime::TransferRequest request{.url = server.url.substr(0, base_bytes) + path,
                                     .headers = {"Accept: application/vnd.schemaregistry.v1+json, application/json"},
                                     .trusted_certificates = registry_.options_.trusted_certificates,
                                     .follows_redirects = true,
                                     .connect_timeout_ms = timeout_ms,
                                     .timeout_ms = timeout_ms,
                                     .max_response_bytes = remaining_bytes_};
    if (!server.authorization.empty()) request.headers.push_back("Authorization: " + server.authorization);
    const auto response = registry_.dependencies_.fetch(request);
    if (!response && response.error().kind == runtime::TransferError::Kind::too_large)
      return unusable(fmt::format("the schema is larger than {}", format_size(max_schema_text_bytes)));
    if (!response) return unavailable("is unreachable: " + excerpt(response.error().message));
    remaining_bytes_ -= std::min(remaining_bytes_, response->body.size());
    auto body = parse_json(as_text(response->body), max_schema_text_bytes);
    const int status = response->status;
    if (status == 200 && body && body->kind == JsonNode::Kind::object) {
      remaining_bytes_ -= std::min(remaining_bytes_, body->count_nodes() * sizeof(JsonNode));
      return *std::move(body);
    }
    const std::string_view code = body ? body->text_of("error_code") : "";
    if (status == 404 && code.size() == 5)
      return fail(RegistryError{ErrorKind::not_found, "the registry has no " + what});
    const std::string detail =
        body && body->find("message") ? fmt::format(" ({})", excerpt(body->text_of("message"))) : "";
    if (status == 200 || status == 404)
      return fail(
          RegistryError{ErrorKind::not_found,
                        fmt::format("{} has no {}, or is not Confluent's API; Apicurio has it below /apis/ccompat/v7",
                                    server.url, what)});
    if (status == 401) return unavailable("rejects the credentials with HTTP status 401" + detail);
    if (status > 500 || status == 429)
      return unavailable(fmt::format("responds with HTTP status {}{}", status, detail));
    return unusable(fmt::format("the registry responds for the {} with HTTP status {}{}", what, status, detail));
  }

  Registry& registry_;
  int64_t deadline_ms_;
  size_t remaining_bytes_ = max_schema_text_bytes;
  std::set<std::string> seen_names_;
  RegisteredSchema found_;
};

Registry::Registry(RegistryOptions options, Dependencies dependencies)
    : options_(std::move(options)), dependencies_(std::move(dependencies)) {
  for (const std::string_view text : split_urls(options_.url)) {
    boost::urls::url url(text);
    const std::string user_info = url.has_userinfo() ? url.userinfo() : options_.user_info;
    Server& server = servers_.emplace_back(Server{.url = std::string(url.remove_userinfo().buffer())});
    if (!user_info.empty()) server.authorization = "Basic " + to_base64(as_bytes(user_info));
    if (!options_.bearer_token.empty()) server.authorization = "Bearer " + options_.bearer_token;
  }
}

result<RegisteredSchema, RegistryError> Registry::find(const SchemaId& id) {
  Lookup lookup(*this);
  const std::string what = "schema with " + id.to_string();
  if (id.kind == SchemaId::Kind::guid) return lookup.fetch_schema("/schemas/guids/" + id.guid, what);
  int64_t number = id.number;
  if (id.kind == SchemaId::Kind::global_id) {
    MOLDAU_TRY(number, lookup.content_id_of(id.number, what));
  }
  return lookup.fetch_schema(fmt::format("/schemas/ids/{}", number), what);
}

result<RegisteredSchema, RegistryError> Registry::find_version(std::string_view subject, std::string_view version) {
  const std::string what = version == "latest"
                               ? fmt::format("subject {}", excerpt(subject))
                               : fmt::format("version {} of subject {}", excerpt(version), excerpt(subject));
  MOLDAU_TRY(RegisteredSchema found, Lookup(*this).fetch_schema(version_path(subject, version), what));
  if (found.id <= 0)
    return fail(RegistryError{ErrorKind::unusable, fmt::format("the registry gives no id for {}", what)});
  return found;
}

}  // namespace moldau::serde
