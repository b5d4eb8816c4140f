#include "metadata/image.h"

#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "metadata/config/config.h"

namespace moldau::metadata {

namespace {

// Compares two maps by their pointed-to values, since shared_ptr's operator== compares only addresses.
template <class Key, class Value>
bool same_values(const PersistentMap<Key, std::shared_ptr<const Value>>& a,
                 const PersistentMap<Key, std::shared_ptr<const Value>>& b) {
  if (a.shares_root_with(b)) return true;
  return a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(), [](const auto& x, const auto& y) {
           return x.first == y.first && (x.second == y.second || *x.second == *y.second);
         });
}

}  // namespace

bool Partition::has_replica(int32_t broker) const { return std::ranges::find(replicas, broker) != replicas.end(); }

Uuid Partition::directory_of(int32_t broker) const {
  const auto position = static_cast<size_t>(std::ranges::find(replicas, broker) - replicas.begin());
  return position < directories.size() ? directories[position] : unassigned_directory;
}

size_t Topic::position_of(int32_t index) const {
  const auto dense_position = static_cast<size_t>(index);
  if (dense_position < partitions.size() && partitions[dense_position].index == index) return dense_position;
  const auto positions = std::views::iota(size_t{0}, partitions.size());
  const auto found =
      std::ranges::lower_bound(positions, index, {}, [this](size_t position) { return partitions[position].index; });
  return static_cast<size_t>(found - positions.begin());
}

const Partition* Topic::find(int32_t index) const {
  const size_t position = position_of(index);
  return position < partitions.size() && partitions[position].index == index ? &partitions[position] : nullptr;
}

void PartitionTotals::add(const Partition& partition, int count) {
  if (partition.leader == no_leader) offline += count;
  if (partition.isr.size() < partition.replicas.size()) under_replicated += count;
  if (!partition.replicas.empty() && partition.leader != partition.replicas.front()) not_preferred += count;
  if (!partition.adding_replicas.empty() || !partition.removing_replicas.empty()) reassigning += count;
  for (const int32_t broker : partition.replicas)
    if ((replicas[broker] += count) == 0) replicas.erase(broker);
}

const Endpoint* Broker::find_endpoint(std::string_view listener) const {
  const auto found = std::ranges::find(endpoints, listener, &Endpoint::name);
  return found == endpoints.end() ? nullptr : &*found;
}

bool Partition::is_eligible(int32_t broker) const {
  return std::ranges::find(isr, broker) != isr.end() ||
         std::ranges::find(eligible_leader_replicas, broker) != eligible_leader_replicas.end();
}

bool Broker::has_online_directory(const Uuid& directory) const {
  if (directory == unassigned_directory || directory == migrating_directory) return true;
  if (directory == lost_directory) return false;
  if (log_dirs.empty()) return true;  // registered with a metadata.version that does not support directories
  return std::ranges::find(log_dirs, directory) != log_dirs.end();
}

const Topic* MetadataImage::find_topic(std::string_view name) const {
  const Uuid* id = topic_ids.find(name);
  return id == nullptr ? nullptr : find_topic(*id);
}

const Topic* MetadataImage::find_topic(const Uuid& id) const {
  const TopicPtr* found = topics_by_id.find(id);
  return found == nullptr ? nullptr : found->get();
}

const Broker* MetadataImage::find_broker(int32_t id) const {
  const auto* found = brokers.find(id);
  return found == nullptr ? nullptr : found->get();
}

bool MetadataImage::is_active(int32_t broker) const {
  const Broker* found = find_broker(broker);
  return found != nullptr && !found->fenced && !found->in_controlled_shutdown;
}

std::shared_ptr<const Config> make_config(ResourceType type, ConfigMap unparsed) {
  const ConfigTable table = type == ResourceType::topic            ? ConfigTable::topic
                            : type == ResourceType::group          ? ConfigTable::group
                            : type == ResourceType::client_metrics ? ConfigTable::client_metrics
                                                                   : ConfigTable::broker;
  return std::make_shared<const Config>(table, std::move(unparsed));
}

const Config& MetadataImage::config_of(ResourceType type, std::string_view name) const {
  if (const auto* found = configs.find(ConfigResource{type, std::string(name)})) return **found;
  static const Config topic(ConfigTable::topic, {}), group(ConfigTable::group, {}), other(ConfigTable::broker, {});
  return type == ResourceType::topic ? topic : type == ResourceType::group ? group : other;
}

const ConfigMap& MetadataImage::find_configs(const ConfigResource& resource) const {
  return find_configs(resource.type, resource.name);
}

const ConfigMap& MetadataImage::find_configs(ResourceType type, std::string_view name) const {
  return config_of(type, name).unparsed();
}

int16_t MetadataImage::feature_level(std::string_view name) const {
  if (name == kraft_version_feature) return kraft_version;
  const int16_t* level = features.find(name);
  return level == nullptr ? int16_t{0} : *level;
}

const MetadataVersion& MetadataImage::metadata_version() const {
  const MetadataVersion* version = find_metadata_version(feature_level(metadata_version_feature));
  if (version == nullptr) version = find_metadata_version(minimum_metadata_version);
  MOLDAU_ASSERT(version != nullptr);
  return *version;
}

bool same_content(const MetadataImage& a, const MetadataImage& b) {
  return a.features == b.features && a.kraft_version == b.kraft_version &&
         a.zk_migration_state == b.zk_migration_state && same_values(a.brokers, b.brokers) &&
         same_values(a.controllers, b.controllers) && a.topic_ids == b.topic_ids && a.totals == b.totals &&
         same_values(a.topics_by_id, b.topics_by_id) && a.partition_count == b.partition_count &&
         same_values(a.configs, b.configs) && a.client_quotas == b.client_quotas &&
         a.next_producer_id == b.next_producer_id && a.acls == b.acls && a.scram_credentials == b.scram_credentials &&
         a.delegation_tokens == b.delegation_tokens;
}

}  // namespace moldau::metadata
