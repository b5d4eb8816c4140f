#include "metadata/config/mirror_settings.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>

#include "base/crc32c.h"
#include "base/text.h"
#include "metadata/acl_codes.h"
#include "metadata/client_regex.h"
#include "metadata/config/config.h"
#include "metadata/config/config_checks.h"
#include "metadata/config/security_protocol.h"

namespace moldau::metadata {
namespace {

constexpr std::string_view mirror_state_names[] = {"", "MIRRORING", "PAUSED", "STOPPED"};
constexpr size_t max_mirror_name_bytes = 64;
constexpr size_t max_mirror_value_bytes = 32767;

// None of them names a file: who may create a mirror must not be able to send a broker's files to the source.
constexpr std::string_view connection_settings[] = {"bootstrap.servers",
                                                    "security.protocol",
                                                    "sasl.jaas.config",
                                                    "sasl.mechanism",
                                                    "sasl.oauthbearer.client.credentials.client.id",
                                                    "sasl.oauthbearer.client.credentials.client.secret",
                                                    "sasl.oauthbearer.header.urlencode",
                                                    "sasl.oauthbearer.scope",
                                                    "sasl.oauthbearer.token.endpoint.url",
                                                    "ssl.cipher.suites",
                                                    "ssl.enabled.protocols",
                                                    "ssl.endpoint.identification.algorithm",
                                                    "ssl.keystore.certificate.chain",
                                                    "ssl.keystore.key",
                                                    "ssl.protocol",
                                                    "ssl.truststore.certificates"};

// The `apply` functions return what is wrong with the value, if anything.
using Complaint = std::optional<std::string>;

Complaint apply_pattern(std::shared_ptr<const re2::RE2>& field, const std::string& value) {
  field = compile_client_regex(value);
  return field ? Complaint() : "is not a valid regular expression";
}

template <class Number>
Complaint apply_number(Number& field, const std::string& value, std::type_identity_t<Number> min,
                       std::type_identity_t<Number> max = std::numeric_limits<Number>::max()) {
  const auto number = parse_number<Number>(value, min, max);
  if (!number) return fmt::format("must be a number from {} to {}", min, max);
  field = *number;
  return std::nullopt;
}

Complaint apply_connection_setting(MirrorSettings& mirror, std::string_view key, const std::string& value) {
  if (key == "bootstrap.servers")
    for (const std::string& entry : list_entries(value)) {
      const auto address = parse_host_port(entry);
      if (!address || address->host.empty()) return "must be HOST:PORT[,HOST:PORT]...";
      mirror.bootstrap.push_back(*address);
    }
  if (key == "security.protocol" && !find_security_protocol(upper_case(value)))
    return "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
  if (key == "sasl.mechanism" && upper_case(value).contains("GSSAPI"))
    return "must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";
  if (key == "sasl.oauthbearer.token.endpoint.url" && !value.starts_with("https://") && !value.starts_with("http://"))
    return "must be an http or https URL";
  return std::nullopt;
}

Complaint apply_topic_config(MirrorSettings& mirror, std::string_view key, const std::string& value) {
  if (key.starts_with("moldau.") && key != "moldau.durable.acks" && key != "moldau.backup.enable")
    return "cannot be set on a mirror topic";
  const ConfigMap one{{std::string(key), value}};
  if (const ApiError error = check_topic_configs(one, {}); !error.is_none()) return "is invalid: " + error.message;
  mirror.topic_configs.insert(*one.begin());
  return std::nullopt;
}

Complaint apply_setting(MirrorSettings& mirror, std::string_view key, const std::string& value) {
  constexpr std::string_view topic_config_prefix = "topic.config.";
  if (value.size() > max_mirror_value_bytes) return fmt::format("is longer than {} bytes", max_mirror_value_bytes);
  if (is_connection_setting(key)) return apply_connection_setting(mirror, key, value);
  if (key.starts_with(topic_config_prefix))
    return apply_topic_config(mirror, key.substr(topic_config_prefix.size()), value);
  if (key == "topics.include") return apply_pattern(mirror.topics.include, value);
  if (key == "topics.exclude") return apply_pattern(mirror.topics.exclude, value);
  if (key == "groups.include") return apply_pattern(mirror.groups.include, value);
  if (key == "groups.exclude") return apply_pattern(mirror.groups.exclude, value);
  if (key == "throttled.rate") return apply_number(mirror.throttle_bytes_per_second, value, 1024);
  if (key == "replication.factor") return apply_number(mirror.replication_factor, value, 1);
  if (key == "sync.interval.ms") return apply_number(mirror.sync_interval_ms, value, 100, 3'600'000);
  if (key == "acls.enable") {
    mirror.syncs_acls = value == "true";
    return value == "true" || value == "false" ? Complaint() : "must be true or false";
  }
  if (key == "state")
    mirror.state = parse_mirror_state(value);
  else if (key == "source.cluster.id")
    mirror.source_cluster_id = value;
  else
    return "is not a setting of a mirror";
  return std::nullopt;
}

auto mirror_entries(const MetadataImage& image) {
  const ConfigMap& configs = image.find_configs(ResourceType::broker, "");
  return std::ranges::subrange(configs.lower_bound(mirror_prefix), configs.end()) |
         std::views::take_while([](const auto& entry) { return entry.first.starts_with(mirror_prefix); });
}

}  // namespace

std::string_view name_of(MirrorState state) { return mirror_state_names[std::to_underlying(state)]; }

MirrorState parse_mirror_state(std::string_view name) {
  const auto* found = std::ranges::find(mirror_state_names, name);
  return found == std::end(mirror_state_names) ? MirrorState::none
                                               : static_cast<MirrorState>(found - std::begin(mirror_state_names));
}

bool NameFilter::matches(std::string_view name) const {
  return (!include || re2::RE2::FullMatch(name, *include)) && !(exclude && re2::RE2::FullMatch(name, *exclude));
}

static bool names_one_resource(const Acl& acl) {
  return acl.pattern_type == std::to_underlying(AclPattern::literal) && acl.resource_name != acl_wildcard;
}

bool names_one_topic(const Acl& acl) {
  return names_one_resource(acl) && acl_code_name(acl_resource_types(), acl.resource_type) == "Topic";
}

bool MirrorSettings::selects(const Acl& acl) const {
  const std::string type = acl_code_name(acl_resource_types(), acl.resource_type);
  if (type == "Group") return !names_one_resource(acl) || groups.matches(acl.resource_name);
  if (type == "Topic") return !names_one_resource(acl) || selects(acl.resource_name);
  return type == "TransactionalId";
}

int64_t MirrorSettings::id_prefix() const {
  const auto checksum = [](const std::string& text) { return uint64_t{crc32c(as_bytes(text))}; };
  // The top bits keep the id from being reserved, or from starting with a dash.
  return static_cast<int64_t>(uint64_t{1} << 62 | checksum(name) << 30 | checksum(source_cluster_id) >> 2);
}

bool is_connection_setting(std::string_view key) { return std::ranges::count(connection_settings, key) > 0; }

result<MirrorSettings, std::string> parse_mirror_settings(std::string name, ConfigMap raw) {
  const auto is_allowed = [](char c) {
    return (lower_case(c) >= 'a' && lower_case(c) <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  if (name.empty() || name.size() > max_mirror_name_bytes || !std::ranges::all_of(name, is_allowed))
    return fail(fmt::format("The name of a mirror has 1 to {} letters, digits, - and _.", max_mirror_name_bytes));
  MirrorSettings mirror{.name = std::move(name), .raw = std::move(raw)};
  for (const auto& [key, value] : mirror.raw)
    if (const Complaint complaint = apply_setting(mirror, key, value))
      return fail(fmt::format("{:.200} {:.1000}.", key, *complaint));
  if (mirror.bootstrap.empty()) return fail(std::string("bootstrap.servers is not set."));
  return mirror;
}

std::map<std::string, ConfigMap> mirrors_of(const MetadataImage& image) {
  std::map<std::string, ConfigMap> mirrors;
  for (const auto& [key, value] : mirror_entries(image))
    if (const size_t dot = key.find('.', mirror_prefix.size()); dot != std::string::npos)
      mirrors[key.substr(mirror_prefix.size(), dot - mirror_prefix.size())][key.substr(dot + 1)] = value;
  return mirrors;
}

bool has_mirrors(const MetadataImage& image) {
  return std::ranges::any_of(mirror_entries(image),
                             [](const auto& entry) { return entry.first != unused_mirror_epoch_key; });
}

int32_t unused_mirror_epoch(const MetadataImage& image) {
  const std::string* text = find_raw_value(image.find_configs(ResourceType::broker, ""), unused_mirror_epoch_key);
  return text == nullptr ? 0 : parse_number<int32_t>(*text).value_or(0);
}

std::optional<std::string> find_active_mirror(const MetadataImage& image) {
  for (auto& [name, settings] : mirrors_of(image))
    if (parse_mirror_state(settings["state"]) != MirrorState::stopped) return name;
  return std::nullopt;
}

MirrorConfig mirror_config(const Config& overrides) {
  if (!overrides.unparsed().contains("moldau.mirror.state")) return {};
  MirrorConfig mirror{.name = overrides.get<"moldau.mirror.name">(),
                      .source_cluster_id = overrides.get<"moldau.mirror.source">(),
                      .state = parse_mirror_state(overrides.get<"moldau.mirror.state">()),
                      .is_failover = overrides.get<"moldau.mirror.failover">(),
                      .epoch = static_cast<int32_t>(overrides.get<"moldau.mirror.epoch">()),
                      .since_ms = overrides.get<"moldau.mirror.since.ms">()};
  for (const std::string& entry : overrides.get<"moldau.mirror.truncations">()) {
    std::vector<int64_t> numbers;
    for (const std::string_view part : parts_of(entry, ':')) numbers.push_back(parse_number(part).value_or(-1));
    if (numbers.size() == 3 && std::ranges::min(numbers) >= 0)
      mirror.truncations.push_back({static_cast<int32_t>(numbers[0]), static_cast<int32_t>(numbers[1]), numbers[2]});
  }
  return mirror;
}

MirrorConfig mirror_config(const MetadataImage& image, std::string_view topic) {
  return mirror_config(image.config_of(ResourceType::topic, topic));
}

std::vector<const Topic*> topics_of_mirror(const MetadataImage& image, std::string_view mirror) {
  std::vector<const Topic*> topics;
  for (const auto& [resource, config] : image.configs) {
    const std::string* name = find_raw_value(config->unparsed(), "moldau.mirror.name");
    if (resource.type != ResourceType::topic || name == nullptr || *name != mirror) continue;
    if (const Topic* topic = image.find_topic(resource.name)) topics.push_back(topic);
  }
  std::ranges::sort(topics, {}, &Topic::name);
  return topics;
}

ApiError check_not_mirror_key(std::string_view key) {
  if (!key.starts_with(mirror_prefix)) return {};
  return invalid_config(fmt::format("{:.200} belongs to a mirror. Use moldau mirror to change it.", key));
}

ApiError check_not_mirrored(const MetadataImage& image, std::string_view topic, std::string_view operation) {
  const MirrorConfig mirror = mirror_config(image, topic);
  if (!mirror.is_read_only()) return {};
  return {protocol::ErrorCode::policy_violation,
          fmt::format("The topic {0} is mirrored, so it cannot {1}. First run: moldau mirror stop {2} --topic {0}",
                      topic, operation, mirror.name)};
}

}  // namespace moldau::metadata
