#include "tiers/restore/cluster_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "metadata/config/tiering_config.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/finalized_levels.h"
#include "metadata/new_cluster.h"
#include "metadata/snapshot_records.h"
#include "replicas/topic_settings.h"
#include "tiers/catalog/metadata_records.h"

namespace moldau::tiers {

using metadata::ConfigMap;
using metadata::ResourceType;

namespace {

constexpr int32_t max_restored_partitions = 1'000'000;

class ClusterPlanner {
 public:
  ClusterPlanner(const ClusterPlanInput& input, RestoreReport& report) : input_(input), report_(report) {}

  result<ClusterPlan, std::string> run() && {
    for (const metadata::MetadataRecord& record : input_.snapshot) read(record);
    if (plan_.features.empty()) plan_.features = metadata::bootstrap_records(*metadata::bootstrap_feature_levels({}));
    if (auto unsupported = metadata::unsupported_features(metadata::finalized_by(plan_.features)))
      return fail(std::move(*unsupported));
    plan_.broker_config = metadata::effective_broker_config(input_.config.static_config, cluster_configs_, {});
    add_min_insync_replicas();
    keep_retention_defaults();
    for (const auto& [id, stored] : input_.inventory.partitions) add_stored(id, stored);
    add_metadata_topic();
    check_single_node_settings();
    if (!users_.empty())
      report_.steps.push_back(
          fmt::format("Add these SCRAM users again, with moldau user add NAME: {}.", fmt::join(users_, ", ")));
    return std::move(plan_);
  }

 private:
  void read(const metadata::MetadataRecord& record) {
    const metadata::MetadataRecord::Message& message = record.message;
    if (const auto* topic = std::get_if<protocol::TopicRecord>(&message)) {
      if (!protocol::topic_name_error(topic->name)) add_topic(topic->name, topic->topic_id);
    } else if (const auto* partition = std::get_if<protocol::PartitionRecord>(&message)) {
      if (PlannedPartition* planned = add_partition({partition->topic_id, partition->partition_id}))
        planned->leader_epoch = LeaderEpoch(partition->leader_epoch);
    } else if (const auto* config = std::get_if<protocol::ConfigRecord>(&message)) {
      if (read_config(*config)) plan_.settings.push_back(record);
    } else if (const auto* broker = std::get_if<protocol::RegisterBrokerRecord>(&message)) {
      for (const auto& endpoint : broker->end_points) plan_.former_brokers.push_back({endpoint.host, endpoint.port});
    } else if (const auto* ids = std::get_if<protocol::ProducerIdsRecord>(&message)) {
      plan_.next_producer_id = ids->next_producer_id;
    } else if (const auto* user = std::get_if<protocol::UserScramCredentialRecord>(&message)) {
      users_.insert(user->name);
    } else {
      (std::holds_alternative<protocol::FeatureLevelRecord>(message) ? plan_.features : plan_.settings)
          .push_back(record);
    }
  }

  // Returns whether the record is restored as it is.
  bool read_config(const protocol::ConfigRecord& config) {
    const auto type = static_cast<ResourceType>(config.resource_type);
    const std::string value = config.value.value_or("");
    if (type == ResourceType::topic) {
      if (const auto topic = plan_.topics.find(config.resource_name); topic != plan_.topics.end())
        topic->second.configs[config.name] = value;
      return false;
    }
    if (type != ResourceType::broker) return true;
    const bool is_secret = is_secret_config(type, config.name);
    if (config.resource_name == topic_defaults_resource) {
      former_defaults_[config.name] = value;
    } else if (!config.resource_name.empty()) {
      report_.steps.push_back(fmt::format("Broker {} had the setting {}{}. Set it again if a new broker needs it.",
                                          config.resource_name, config.name, is_secret ? ", a secret" : "=" + value));
    } else if (is_secret) {
      report_.steps.push_back(
          fmt::format("The backup holds no secrets. Run: moldau cluster config --set {}=VALUE", config.name));
    } else {
      cluster_configs_[config.name] = value;
      return true;
    }
    return false;
  }

  PlannedTopic& add_topic(const std::string& name, const Uuid& id) {
    return *(by_id_[id] = &(plan_.topics[name] = {.name = name, .id = id}));
  }

  PlannedPartition* add_partition(const PartitionId& id) {
    const auto topic = by_id_.find(id.topic_id);
    if (topic == by_id_.end() || id.index < 0 || id.index >= max_restored_partitions) return nullptr;
    std::vector<PlannedPartition>& partitions = topic->second->partitions;
    partitions.resize(std::max(partitions.size(), static_cast<size_t>(id.index) + 1));
    return &partitions[static_cast<size_t>(id.index)];
  }

  // Eligible leader replicas need a cluster-wide value (KIP-966). A partition with fewer replicas requires only those.
  void add_min_insync_replicas() {
    const std::string key = "min.insync.replicas";
    if (cluster_configs_.contains(key) ||
        !metadata::finalized_by(plan_.features).contains(metadata::eligible_leader_replicas_feature))
      return;
    plan_.settings.emplace_back(
        protocol::ConfigRecord{.resource_type = static_cast<int8_t>(ResourceType::broker),
                               .name = key,
                               .value = std::to_string(input_.config.node.topic_defaults.min_insync_replicas)},
        0);
  }

  // Otherwise a config file that lacks the lost cluster's log.retention.ms would make the node delete the history.
  void keep_retention_defaults() {
    for (const auto& [name, value] : retention_defaults(plan_.broker_config)) {
      const auto former = former_defaults_.find(name);
      if (former == former_defaults_.end() || former->second == value) continue;
      for (auto& [topic_name, topic] : plan_.topics) topic.configs.try_emplace(name, former->second);
      report_.notes.push_back(fmt::format(
          "The default {0} was {1}, but is {2} on this node. Topics that used the default now have {0}={1}.", name,
          former->second, value));
    }
  }

  void add_stored(const PartitionId& id, const StoredPartition& stored) {
    const bool has_manifest = std::ranges::any_of(stored.objects, is_manifest_key, &objects::ObjectInfo::key);
    if (has_manifest && !by_id_.contains(id.topic_id) && !protocol::topic_name_error(stored.topic)) {
      if (!plan_.topics.contains(stored.topic) && stored.topic != remote_log_metadata_topic) {
        make_tiered(add_topic(stored.topic, id.topic_id));
        report_.notes.push_back(fmt::format(
            "No metadata snapshot has the topic {}. It gets default settings and unlimited retention; check its "
            "partition count, or delete it if it had been deleted.",
            stored.topic));
      } else if (skipped_.insert(id.topic_id).second) {
        report_.notes.push_back(fmt::format(
            "The segments under {0}-{1}/ are not restored, because another topic has the name {0}. They stay "
            "in the store until you delete them.",
            stored.topic, id.topic_id));
      }
    }
    add_partition(id);
  }

  // The new topic id tells the new owner of the store from all earlier ones.
  void add_metadata_topic() {
    PlannedTopic& topic = add_topic(std::string(remote_log_metadata_topic), input_.metadata_topic_id);
    const metadata::TieringConfig tiering = metadata::tiering_config(input_.config.static_config).value();
    topic.partitions.resize(static_cast<size_t>(tiering.metadata_partitions));
    topic.configs = {{"cleanup.policy", "delete"},
                     {"flush.messages", "1"},
                     {"min.insync.replicas", std::to_string(tiering.metadata_min_isr.value_or(2))},
                     {"retention.bytes", "-1"},
                     {"retention.ms", "-1"},
                     {"segment.bytes", "16777216"},
                     {"unclean.leader.election.enable", "false"}};
    if (input_.is_read_only) topic.configs[std::string(read_only_restore_config)] = "true";
  }

  void check_single_node_settings() {
    const std::initializer_list<std::pair<std::string_view, std::string_view>> topics{
        {protocol::offsets_topic, "offsets.topic.replication.factor"},
        {protocol::transaction_state_topic, "transaction.state.log.replication.factor"},
        {protocol::share_group_state_topic, "share.coordinator.state.topic.replication.factor"},
        {"", "default.replication.factor"}};
    for (const auto& [topic, key] : topics)
      if (!plan_.topics.contains(topic) && metadata::node_integer(plan_.broker_config, key) > 1)
        report_.steps.push_back(
            fmt::format("To create {} before more brokers join, set {}=1.", topic.empty() ? "topics" : topic, key));
  }

  const ClusterPlanInput& input_;
  RestoreReport& report_;
  ClusterPlan plan_;
  std::map<Uuid, PlannedTopic*> by_id_;
  ConfigMap cluster_configs_;
  ConfigMap former_defaults_;
  std::set<std::string> users_;
  std::set<Uuid> skipped_;
};

}  // namespace

storage::LogConfig ClusterPlan::log_config(const PlannedTopic& topic) const {
  return replicas::log_config(metadata::topic_config(metadata::topic_defaults(broker_config), topic.configs));
}

result<ClusterPlan, std::string> plan_cluster(const ClusterPlanInput& input, RestoreReport& report) {
  return ClusterPlanner(input, report).run();
}

void make_tiered(PlannedTopic& topic) {
  topic.configs["remote.storage.enable"] = "true";
  topic.configs["cleanup.policy"] = "delete";
  topic.configs["retention.ms"] = "-1";
  topic.configs["retention.bytes"] = "-1";
}

metadata::MetadataRecords snapshot_records(const ClusterPlan& plan, int32_t node_id) {
  metadata::MetadataRecords records = plan.features;
  metadata::MetadataImage image;
  image.features = metadata::finalized_by(plan.features);
  for (const auto& [name, topic] : plan.topics) {
    records.emplace_back(protocol::TopicRecord{.name = name, .topic_id = topic.id}, 0);
    // The controller elects the node once it has registered.
    for (int32_t index = 0; const PlannedPartition& partition : topic.partitions)
      records.push_back(metadata::partition_record(topic.id,
                                                   {.index = index++,
                                                    .replicas = {node_id},
                                                    .directories = {partition.directory},
                                                    .isr = {node_id},
                                                    .leader_epoch = partition.leader_epoch.value(),
                                                    .partition_epoch = 0},
                                                   image.metadata_version()));
    for (const auto& [key, value] : topic.configs)
      records.emplace_back(protocol::ConfigRecord{.resource_type = static_cast<int8_t>(ResourceType::topic),
                                                  .resource_name = name,
                                                  .name = key,
                                                  .value = value},
                           0);
  }
  records.insert(records.end(), plan.settings.begin(), plan.settings.end());
  records.emplace_back(
      protocol::ProducerIdsRecord{.broker_id = -1, .broker_epoch = -1, .next_producer_id = plan.next_producer_id}, 0);
  return records;
}

}  // namespace moldau::tiers
