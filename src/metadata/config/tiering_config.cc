#include "metadata/config/tiering_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "metadata/config/storage_plugin.h"
#include "metadata/config/tiering_rules.h"

// No message quotes a location or an endpoint, because a URL may contain a password.
namespace moldau::metadata {
namespace {

using TieringErrors = std::vector<std::string>;

bool has_only_letters_digits_and(std::string_view others, std::string_view text) {
  return std::ranges::all_of(
      text, [others](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || others.contains(c); });
}

// Stores and HTTP libraries disagree about keys with these parts, and in a directory they would lead out of it.
bool has_ambiguous_path_part(std::string_view prefix) {
  const std::string path = fmt::format("/{}", prefix);
  return path.contains("//") || path.contains("/./") || path.contains("/../");
}

std::string without_final_slashes(std::string text) {
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
  return text;
}

bool is_valid_endpoint(std::string_view url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return false;
  std::string_view host = url.substr(url.find("//") + 2);
  if (const size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    if (!parse_integer(host.substr(colon + 1), 1, 65535)) return false;
    host = host.substr(0, colon);
  }
  if (host.starts_with('[') && host.ends_with(']'))
    return host.size() > 2 && has_only_letters_digits_and(":.", host.substr(1, host.size() - 2));
  return !host.empty() && has_only_letters_digits_and("-._", host);
}

RemoteStoreConfig read_moldau_store(const ConfigMap& config, TieringErrors& errors) {
  RemoteStoreConfig store;
  if (const std::string location = node_value<"moldau.remote.store">(config); !location.empty()) {
    if (auto parsed = parse_store_location(location))
      store = std::move(*parsed);
    else
      errors.push_back(fmt::format("moldau.remote.store: {}", parsed.error()));
  }
  store.endpoint = node_value<"moldau.remote.store.endpoint">(config);
  store.region = node_value<"moldau.remote.store.region">(config);
  if (config.contains("moldau.remote.store.path.style"))
    store.is_path_style = node_value<"moldau.remote.store.path.style">(config);
  store.access_key_id = node_value<"moldau.remote.store.access.key.id">(config);
  store.secret_access_key = node_value<"moldau.remote.store.secret.access.key">(config);
  store.trusted_certificates_path = node_value<"moldau.remote.store.trusted.certificates">(config);
  return store;
}

// What the name of every object starts with; empty if there is no location.
std::string object_name_start(const RemoteStoreConfig& store) {
  if (!store.directory.empty()) return fmt::format("{}/{}", without_final_slashes(store.directory), store.prefix);
  return store.bucket.empty() ? "" : fmt::format("s3://{}/{}", store.bucket, store.prefix);
}

// One file may configure both Moldau and Apache Kafka. Each setting may then come from either style, or from both.
void merge_plugin_store(RemoteStoreConfig& store, const RemoteStoreConfig& plugin, TieringErrors& errors) {
  const auto merge = [&errors]<class Value>(std::string_view key, Value& ours, const Value& theirs) {
    if (ours == Value{})
      ours = theirs;
    else if (theirs != Value{} && ours != theirs)
      errors.push_back(fmt::format(
          "{} contradicts the keys of the storage plugin (rsm.config.*): remove it, or make them agree", key));
  };
  std::string location = object_name_start(store);
  if (location.empty()) {
    store.directory = plugin.directory;
    store.bucket = plugin.bucket;
    store.prefix = plugin.prefix;
  }
  merge("moldau.remote.store", location, object_name_start(plugin));
  merge("moldau.remote.store.endpoint", store.endpoint, without_final_slashes(plugin.endpoint));
  merge("moldau.remote.store.region", store.region, plugin.region);
  merge("moldau.remote.store.path.style", store.is_path_style, plugin.is_path_style);
  merge("moldau.remote.store.access.key.id", store.access_key_id, plugin.access_key_id);
  merge("moldau.remote.store.secret.access.key", store.secret_access_key, plugin.secret_access_key);
}

void check_merged_store(const RemoteStoreConfig& store, TieringErrors& errors) {
  if (has_ambiguous_path_part(store.prefix))
    errors.emplace_back("rsm.config.key.prefix must not start with /, or contain //, /./ or /../");
  if (!has_only_letters_digits_and("-._", store.bucket))
    errors.emplace_back("rsm.config.storage.s3.bucket.name may contain only letters, digits and - . _");
  if (!store.endpoint.empty() && !is_valid_endpoint(store.endpoint))
    errors.emplace_back(
        "moldau.remote.store.endpoint (or rsm.config.storage.s3.endpoint.url) must be http://HOST[:PORT] or "
        "https://HOST[:PORT], without a user, a password or a path");
  if (!has_only_letters_digits_and("-._", store.region))
    errors.emplace_back(
        "moldau.remote.store.region (or rsm.config.storage.s3.region) may contain only letters, digits and - . _");
  if (store.access_key_id.empty() != store.secret_access_key.empty())
    errors.emplace_back(
        "moldau.remote.store.access.key.id and moldau.remote.store.secret.access.key (or their equivalents in "
        "rsm.config.storage.aws.*) must be set together");
  // Most likely the scheme was forgotten, and the objects would fill a local disk.
  if (!store.directory.empty() && !store.endpoint.empty())
    errors.emplace_back(
        "moldau.remote.store.endpoint is set, but the store is a directory: set moldau.remote.store to "
        "s3://BUCKET/PREFIX/, or remove the endpoint");
}

std::optional<RemoteStoreConfig> read_remote_store(const ConfigMap& config, TieringErrors& errors) {
  if (!is_tiering_enabled(config)) return std::nullopt;
  if (config.contains("remote.log.storage.system.enable") && !node_value<"remote.log.storage.system.enable">(config))
    errors.emplace_back(
        "moldau.remote.store enables tiered storage, but remote.log.storage.system.enable is false: remove one of "
        "them");
  RemoteStoreConfig store = read_moldau_store(config, errors);
  store.endpoint = without_final_slashes(store.endpoint);
  if (!node_value<"remote.log.storage.manager.class.name">(config).empty())
    merge_plugin_store(store, read_plugin_store(config, errors), errors);
  if (!errors.empty()) return std::nullopt;
  if (object_name_start(store).empty()) {
    // A dedicated controller only validates topic configs, for which it needs no store.
    const std::vector<std::string> roles = {"controller"};
    if (!config.contains("process.roles") || node_value<"process.roles">(config) != roles)
      errors.emplace_back(
          "remote.log.storage.system.enable is true, but there is no store: set moldau.remote.store to "
          "s3://BUCKET/PREFIX/ or to a directory");
    return std::nullopt;
  }
  check_merged_store(store, errors);
  return store;
}

}  // namespace

result<RemoteStoreConfig, std::string> parse_store_location(std::string_view location) {
  constexpr std::string_view scheme = "s3://";
  RemoteStoreConfig store;
  location = trimmed(location);
  if (!location.starts_with(scheme)) {
    if (location.empty() || location.contains(":/") || location.starts_with("s3:"))
      return fail(std::string(
          "the location must be s3://BUCKET/PREFIX/ or the path of a directory. The address of a store other than "
          "Amazon S3 belongs in moldau.remote.store.endpoint"));
    store.directory = without_final_slashes(std::string(location));
    return store;
  }
  location.remove_prefix(scheme.size());
  const size_t slash = std::min(location.find('/'), location.size());
  store.bucket = location.substr(0, slash);
  if (store.bucket.empty() || !has_only_letters_digits_and("-._", store.bucket))
    return fail(std::string(
        "s3:// must be followed by the name of a bucket, without a port, a user or a password. These belong in "
        "moldau.remote.store.endpoint, .access.key.id and .secret.access.key"));
  store.prefix = location.substr(std::min(slash + 1, location.size()));
  if (!store.prefix.empty() && !store.prefix.ends_with('/')) store.prefix += '/';
  if (has_ambiguous_path_part(store.prefix) || store.prefix.contains('?'))
    return fail(std::string("the location must not contain ?, //, /./ or /../ after the bucket"));
  return store;
}

result<TieringConfig, std::vector<std::string>> tiering_config(const ConfigMap& static_config) {
  TieringErrors errors;
  TieringConfig tiering;
  tiering.store = read_remote_store(static_config, errors);
  tiering.is_read_only = node_value<"moldau.remote.read.only">(static_config);
  tiering.cache_bytes = node_value<"moldau.remote.cache.bytes">(static_config);
  tiering.backup_interval_ms = node_value<"moldau.remote.backup.interval.ms">(static_config);
  tiering.backup_retention_ms = node_value<"moldau.remote.backup.retention.ms">(static_config);
  tiering.task_interval_ms = node_value<"remote.log.manager.task.interval.ms">(static_config);
  if (is_tiering_enabled(static_config)) {
    read_metadata_topic(static_config, tiering, errors);
    if (auto error = check_static_local_retention(static_config)) errors.push_back(std::move(*error));
  }
  if (!errors.empty()) return fail(std::move(errors));
  return tiering;
}

}  // namespace moldau::metadata
