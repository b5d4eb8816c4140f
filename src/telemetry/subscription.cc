#include "telemetry/subscription.h"

#include <re2/re2.h>

#include <algorithm>
#include <set>

#include "base/crc32c.h"
#include "metadata/config/config.h"
#include "metadata/config/config_value.h"

namespace moldau::telemetry {

namespace {

std::string property_of(const Client& client, std::string_view name) {
  if (name == "client_instance_id") return client.instance_id.to_string();
  if (name == "client_id") return client.client_id;
  if (name == "client_software_name") return client.software_name;
  if (name == "client_software_version") return client.software_version;
  if (name == "client_source_address") return client.address;
  if (name == "client_source_port") return std::to_string(client.port);
  return {};
}

// `condition` has the form NAME=PATTERN, which was validated when the config was set.
bool matches_condition(const Client& client, std::string_view condition) {
  const size_t equals = std::min(condition.find('='), condition.size() - 1);
  const RE2 pattern(std::string(trimmed(condition.substr(equals + 1))), RE2::Quiet);
  return pattern.ok() && RE2::FullMatch(property_of(client, trimmed(condition.substr(0, equals))), pattern);
}

int32_t id_of(const Subscription& subscription, const Uuid& instance) {
  uint32_t id = crc32c(to_bytes(std::to_string(subscription.push_interval_ms)));
  for (const std::string& metric : subscription.metrics) id = crc32c(to_bytes(metric + ","), id);
  const auto bits = static_cast<uint64_t>(instance.most_significant ^ instance.least_significant);
  return static_cast<int32_t>(id ^ static_cast<uint32_t>(bits) ^ static_cast<uint32_t>(bits >> 32));
}

constexpr auto client_metrics = metadata::ResourceType::client_metrics;

auto first_resource(const metadata::MetadataImage& image) {
  return image.configs.lower_bound(metadata::ConfigResource{.type = client_metrics, .name = ""});
}

}  // namespace

bool has_subscriptions(const metadata::MetadataImage& image) {
  const auto first = first_resource(image);
  return first != image.configs.end() && first->first.type == client_metrics;
}

Subscription subscription_of(const Client& client, const metadata::MetadataImage& image) {
  Subscription subscription;
  std::set<std::string> metrics;
  for (auto it = first_resource(image); it != image.configs.end() && it->first.type == client_metrics; ++it) {
    const metadata::Config& settings = *it->second;
    const auto conditions = settings.get<"match">();
    if (!std::ranges::all_of(conditions, [&](const std::string& entry) { return matches_condition(client, entry); }))
      continue;
    for (std::string& entry : settings.get<"metrics">()) metrics.insert(std::move(entry));
    subscription.push_interval_ms =
        std::min(subscription.push_interval_ms, static_cast<int32_t>(settings.get<"interval.ms">()));
  }
  if (metrics.contains("*")) metrics = {"*"};
  subscription.metrics.assign(metrics.begin(), metrics.end());
  subscription.id = id_of(subscription, client.instance_id);
  return subscription;
}

}  // namespace moldau::telemetry
