#include "metadata/config/storage_plugin.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "metadata/config/config_tables.h"

namespace moldau::metadata {
namespace {

constexpr std::string_view storage_prefix_key = "remote.log.storage.manager.impl.prefix";
constexpr std::string_view metadata_prefix_key = "remote.log.metadata.manager.impl.prefix";
constexpr std::string_view s3_backend = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage";
constexpr std::string_view directory_backend = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage";

constexpr std::string_view read_storage_keys[] = {"compression.enabled",
                                                  "encryption.enabled",
                                                  "key.prefix",
                                                  "segment.format",
                                                  "storage.aws.access.key.id",
                                                  "storage.aws.certificate.check.enabled",
                                                  "storage.aws.credentials.file",
                                                  "storage.aws.credentials.provider.class",
                                                  "storage.aws.secret.access.key",
                                                  "storage.aws.session.token",
                                                  "storage.backend.class",
                                                  "storage.root",
                                                  "storage.s3.bucket.name",
                                                  "storage.s3.endpoint.url",
                                                  "storage.s3.path.style.access.enabled",
                                                  "storage.s3.region"};

// An entry that ends with a dot stands for all keys below it. key.prefix.mask only affects the plugin's log. The keys
// of other backends and features matter only if these are selected, which is an error of its own.
constexpr std::string_view ignored_storage_keys[] = {"chunk.size",
                                                     "compression.heuristic.enabled",
                                                     "custom.metadata.fields.include",
                                                     "encryption.",
                                                     "fetch.",
                                                     "iceberg.",
                                                     "key.prefix.mask",
                                                     "metrics.",
                                                     "storage.aws.checksum.check.enabled",
                                                     "storage.azure.",
                                                     "storage.gcs.",
                                                     "storage.overwrite.enabled",
                                                     "storage.s3.api.call.",
                                                     "storage.s3.legacy.md5.plugin.enabled",
                                                     "storage.s3.multipart.upload.part.size",
                                                     "storage.s3.storage.class",
                                                     "structure.provider.",
                                                     "upload.rate.limit.bytes.per.second"};

constexpr std::string_view metadata_partitions_key = "remote.log.metadata.topic.num.partitions";
constexpr std::string_view metadata_replicas_key = "remote.log.metadata.topic.replication.factor";
constexpr std::string_view metadata_min_isr_key = "remote.log.metadata.topic.min.isr";

// The providers of the AWS SDK whose source is part of Moldau's chain of credentials.
constexpr std::string_view chained_credentials[] = {"Container",       "Default", "EnvironmentVariable",
                                                    "InstanceProfile", "Profile", "WebIdentityTokenFile"};

std::string plugin_prefix(const ConfigMap& config, std::string_view prefix_key) {
  const std::string* text = find_raw_value(config, prefix_key);
  const bool is_set = text != nullptr && !trimmed(*text).empty();
  return std::string(is_set ? trimmed(*text) : *find_node_key(prefix_key)->default_value);
}

// The keys below one prefix. An empty value counts as not set.
class PluginKeys {
 public:
  PluginKeys(const ConfigMap& config, std::string_view prefix_key, std::vector<std::string>& errors)
      : config_(config), prefix_(plugin_prefix(config, prefix_key)), errors_(errors) {}

  void refuse(std::string_view key, std::string_view reason) {
    errors_.push_back(fmt::format("{}{}: {}", prefix_, key, reason));
  }

  [[nodiscard]] std::string text(std::string_view key) const {
    const std::string* value = find_raw_value(config_, prefix_ + std::string(key));
    return std::string(value != nullptr ? trimmed(*value) : "");
  }

  [[nodiscard]] std::string lower_case_text(std::string_view key) const {
    std::string value = text(key);
    for (char& c : value) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return value;
  }

  std::string required_text(std::string_view key) {
    std::string value = text(key);
    if (value.empty()) refuse(key, "the storage plugin requires this key");
    return value;
  }

  std::optional<bool> boolean(std::string_view key) {
    const std::string value = lower_case_text(key);
    if (const std::string word = lower_case(value); word == "true" || word == "false") return word == "true";
    if (!value.empty()) refuse(key, "the value must be true or false");
    return std::nullopt;
  }

  template <class Integer>
  std::optional<Integer> positive(std::string_view key) {
    constexpr Integer max = std::numeric_limits<Integer>::max();
    const std::string value = text(key);
    if (const auto number = parse_integer(value, 1, max)) return static_cast<Integer>(*number);
    if (!value.empty()) refuse(key, fmt::format("the value must be an integer from 1 to {}", max));
    return std::nullopt;
  }

 private:
  const ConfigMap& config_;
  std::string prefix_;
  std::vector<std::string>& errors_;
};

void refuse_other_object_formats(PluginKeys& keys) {
  constexpr std::string_view then =
      "Moldau cannot read the objects that the plugin wrote with it, so switch it off in Apache Kafka and let those "
      "objects expire first.";
  if (keys.boolean("compression.enabled").value_or(false))
    keys.refuse("compression.enabled",
                fmt::format("the plugin's compression is not supported. {} Use compression.type instead.", then));
  if (keys.boolean("encryption.enabled").value_or(false))
    keys.refuse("encryption.enabled",
                fmt::format("the plugin's encryption is not supported. {} Use the store's encryption instead.", then));
  if (const std::string format = keys.lower_case_text("segment.format"); !format.empty() && format != "kafka")
    keys.refuse("segment.format", fmt::format("only kafka is supported, not the Iceberg format. {}", then));
}

void refuse_other_s3_access(PluginKeys& keys) {
  if (!keys.boolean("storage.aws.certificate.check.enabled").value_or(true))
    keys.refuse("storage.aws.certificate.check.enabled",
                "certificates are always checked. Remove the key, and name the store's certificate in "
                "moldau.remote.store.trusted.certificates.");
  if (!keys.text("storage.aws.session.token").empty())
    keys.refuse("storage.aws.session.token",
                "this key is not supported. Pass temporary credentials in the environment variables "
                "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.");
  if (!keys.text("storage.aws.credentials.file").empty())
    keys.refuse("storage.aws.credentials.file",
                "this key is not supported. Put the credentials in an AWS profile, and name its file in the "
                "environment variable AWS_SHARED_CREDENTIALS_FILE.");
  const std::string provider = keys.text("storage.aws.credentials.provider.class");
  const auto is_provider = [&](std::string_view source) {
    return provider == fmt::format("software.amazon.awssdk.auth.credentials.{}CredentialsProvider", source);
  };
  if (!provider.empty() && std::ranges::none_of(chained_credentials, is_provider))
    keys.refuse("storage.aws.credentials.provider.class",
                fmt::format("{:.200} is not supported. Remove the key: credentials come from the settings, the "
                            "environment, a web identity, a profile, the container or the instance.",
                            provider));
}

}  // namespace

std::optional<Support> plugin_key_support(const ConfigMap& config, std::string_view name) {
  if (const std::string prefix = plugin_prefix(config, storage_prefix_key); name.starts_with(prefix)) {
    const std::string_view key = name.substr(prefix.size());
    const auto matches = [key](std::string_view known) {
      return known.ends_with('.') ? key.starts_with(known) : key == known;
    };
    if (std::ranges::any_of(read_storage_keys, matches)) return Support::effective;
    if (std::ranges::any_of(ignored_storage_keys, matches)) return Support::none;
  }
  if (const std::string prefix = plugin_prefix(config, metadata_prefix_key); name.starts_with(prefix)) {
    const std::string_view key = name.substr(prefix.size());
    if (key == metadata_partitions_key || key == metadata_replicas_key || key == metadata_min_isr_key)
      return Support::effective;
    if (key.starts_with("remote.log.metadata.")) return Support::none;  // mostly settings of Kafka's internal clients
  }
  return std::nullopt;
}

RemoteStoreConfig read_plugin_store(const ConfigMap& config, std::vector<std::string>& errors) {
  PluginKeys keys(config, storage_prefix_key, errors);
  refuse_other_object_formats(keys);
  RemoteStoreConfig store;
  store.prefix = keys.text("key.prefix");
  const std::string backend = keys.required_text("storage.backend.class");
  if (backend == directory_backend) {
    store.directory = keys.required_text("storage.root");
  } else if (backend == s3_backend) {
    refuse_other_s3_access(keys);
    store.bucket = keys.required_text("storage.s3.bucket.name");
    store.endpoint = keys.text("storage.s3.endpoint.url");
    store.region = keys.text("storage.s3.region");
    store.is_path_style = keys.boolean("storage.s3.path.style.access.enabled");
    store.access_key_id = keys.text("storage.aws.access.key.id");
    store.secret_access_key = keys.text("storage.aws.secret.access.key");
  } else if (!backend.empty()) {
    keys.refuse("storage.backend.class",
                fmt::format("{:.200} is not supported. Use {} or {}. Google Cloud Storage works as S3 with HMAC keys "
                            "and the endpoint https://storage.googleapis.com.",
                            backend, s3_backend, directory_backend));
  }
  return store;
}

void read_metadata_topic(const ConfigMap& config, TieringConfig& tiering, std::vector<std::string>& errors) {
  PluginKeys keys(config, metadata_prefix_key, errors);
  tiering.metadata_partitions = keys.positive<int32_t>(metadata_partitions_key).value_or(tiering.metadata_partitions);
  tiering.metadata_replication_factor = keys.positive<int16_t>(metadata_replicas_key);
  tiering.metadata_min_isr = keys.positive<int16_t>(metadata_min_isr_key);
}

}  // namespace moldau::metadata
