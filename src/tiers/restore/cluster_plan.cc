#include "tiers/restore/cluster_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/human_readable.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/tiering_config.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/finalized_levels.h"
#include "metadata/new_cluster.h"
#include "metadata/snapshot_records.h"
#include "replicas/topic_settings.h"
#include "tiers/catalog/metadata_records.h"
#include "tiers/points/metadata_snapshot.h"
#include "tiers/restore/former_settings.h"

namespace moldau::tiers {

using metadata::ConfigMap;
using metadata::ResourceType;

namespace {

constexpr int32_t max_restored_partitions = 1'000'000;

class ClusterPlanner {
 public:
  ClusterPlanner(const ClusterPlanInput& input, RestoreReport& report)
      : input_(input), node_(input.config.node), report_(report), former_(FormerSettings::of(input.snapshot)) {}

  result<ClusterPlan, std::string> run() && {
    for (const metadata::MetadataRecord& record : input_.snapshot) read(record);
    if (plan_.features.empty()) plan_.features = metadata::bootstrap_records(*metadata::bootstrap_feature_levels({}));
    if (auto unsupported = metadata::unsupported_features(metadata::finalized_by(plan_.features)))
      return fail(std::move(*unsupported));
    plan_.broker_config = metadata::effective_broker_config(input_.config.static_config, former_.cluster_wide, {});
    plan_.brokers = input_.brokers.empty() && node_.is_in_cluster() ? former_brokers_ : input_.brokers;
    if (plan_.brokers.empty()) plan_.brokers = {node_.node_id.value()};
    add_min_insync_replicas();
    if (input_.snapshot.empty())
      for (const auto& [id, stored] : input_.inventory.partitions) add_stored(id, stored);
    add_metadata_topic();
    place_replicas();
    std::ranges::move(former_.differences(input_.config), std::back_inserter(report_.differences));
    keep_topic_defaults();
    add_users();
    check_single_broker_settings();
    return std::move(plan_);
  }

 private:
  void read(const metadata::MetadataRecord& record) {
    const metadata::MetadataRecord::Message& message = record.message;
    if (const auto* topic = std::get_if<protocol::TopicRecord>(&message)) {
      if (!protocol::topic_name_error(topic->name)) add_topic(topic->name, topic->topic_id);
    } else if (const auto* partition = std::get_if<protocol::PartitionRecord>(&message)) {
      add_partition({partition->topic_id, partition->partition_id}, partition->replicas);
      former_brokers_.insert(partition->replicas.begin(), partition->replicas.end());
    } else if (const auto* config = std::get_if<protocol::ConfigRecord>(&message)) {
      if (read_config(*config)) plan_.settings.push_back(record);
    } else if (const auto* broker = std::get_if<protocol::RegisterBrokerRecord>(&message)) {
      for (const auto& endpoint : broker->end_points) plan_.former_brokers.push_back({endpoint.host, endpoint.port});
    } else if (const auto* user = std::get_if<protocol::UserScramCredentialRecord>(&message)) {
      former_users_.insert(user->name);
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
    if (config.resource_name == static_config_resource) return false;
    if (config.name.starts_with(metadata::mirror_prefix)) {
      if (constexpr std::string_view last = ".source.cluster.id"; config.name.ends_with(last))
        report_.differences.push_back(fmt::format(
            "The backup holds no secrets, so the mirror {} is gone and its topics are writable. To go on mirroring, "
            "run moldau mirror create and moldau mirror start.",
            config.name.substr(metadata::mirror_prefix.size(),
                               config.name.size() - metadata::mirror_prefix.size() - last.size())));
      return false;
    }
    const bool is_secret = is_secret_config(type, config.name);
    if (!config.resource_name.empty())
      report_.differences.push_back(fmt::format("Broker {} had the setting {}{}. Set it again if the new one needs it.",
                                                config.resource_name, config.name,
                                                is_secret ? ", a secret" : "=" + value));
    else if (is_secret)
      report_.differences.push_back(fmt::format(
          "The backup holds no secrets. Afterward, run: moldau cluster config --set {}=VALUE", config.name));
    return config.resource_name.empty() && !is_secret;
  }

  PlannedTopic& add_topic(const std::string& name, const Uuid& id) {
    return *(by_id_[id] = &(plan_.topics[name] = {.name = name, .id = id}));
  }

  void add_partition(const PartitionId& id, std::vector<int32_t> replicas) {
    const auto topic = by_id_.find(id.topic_id);
    if (topic == by_id_.end() || id.index < 0 || id.index >= max_restored_partitions) return;
    auto& partitions = topic->second->replicas;
    partitions.resize(std::max(partitions.size(), static_cast<size_t>(id.index) + 1));
    partitions[static_cast<size_t>(id.index)] = std::move(replicas);
  }

  // Eligible leader replicas need a cluster-wide value (KIP-966). A partition with fewer replicas requires only those.
  void add_min_insync_replicas() {
    const std::string key = "min.insync.replicas";
    if (former_.cluster_wide.contains(key) ||
        !metadata::finalized_by(plan_.features).contains(metadata::eligible_leader_replicas_feature))
      return;
    plan_.settings.emplace_back(
        protocol::ConfigRecord{.resource_type = static_cast<int8_t>(ResourceType::broker),
                               .name = key,
                               .value = std::to_string(node_.topic_defaults.min_insync_replicas)},
        0);
  }

  // For a store without restore points, such as one of Apache Kafka's.
  void add_stored(const PartitionId& id, const StoredPartition& stored) {
    const bool has_manifest = std::ranges::any_of(stored.objects, is_manifest_key, &objects::ObjectInfo::key);
    if (has_manifest && !by_id_.contains(id.topic_id) && !protocol::topic_name_error(stored.topic)) {
      if (!plan_.topics.contains(stored.topic) && stored.topic != remote_log_metadata_topic) {
        add_topic(stored.topic, id.topic_id).configs = {{"cleanup.policy", "delete"},
                                                        {"remote.storage.enable", "true"},
                                                        {"retention.bytes", "-1"},
                                                        {"retention.ms", "-1"}};
        report_.notes.push_back(
            fmt::format("The topic {} gets default settings and unlimited retention; check its partition count, or "
                        "delete it if it had been deleted.",
                        stored.topic));
      } else if (skipped_.insert(id.topic_id).second) {
        report_.notes.push_back(fmt::format(
            "The segments under {0}-{1}/ are not restored, because another topic has the name {0}. They stay "
            "in the store until you delete them.",
            stored.topic, id.topic_id));
      }
    }
    add_partition(id, {});
  }

  void add_metadata_topic() {
    if (!plan_.topics.contains(remote_log_metadata_topic)) {
      PlannedTopic& topic = add_topic(std::string(remote_log_metadata_topic), zero_uuid);
      const metadata::TieringConfig tiering = metadata::tiering_config(input_.config.static_config).value();
      topic.replicas.resize(static_cast<size_t>(tiering.metadata_partitions));
      topic.configs = {{"cleanup.policy", "delete"},
                       {"flush.messages", "1"},
                       {"min.insync.replicas", std::to_string(tiering.metadata_min_isr.value_or(2))},
                       {"retention.bytes", "-1"},
                       {"retention.ms", "-1"},
                       {"segment.bytes", "16777216"},
                       {"unclean.leader.election.enable", "false"}};
    }
    if (input_.is_read_only) plan_.metadata_topic().configs[std::string(read_only_restore_config)] = "true";
  }

  // A replica stays on its broker if that is among the new ones. The others are spread in turn.
  void place_replicas() {
    const std::vector<int32_t> brokers(plan_.brokers.begin(), plan_.brokers.end());
    size_t next = 0;
    size_t reduced_count = 0;
    for (auto& [name, topic] : plan_.topics)
      for (std::vector<int32_t>& replicas : topic.replicas) {
        if (replicas.size() > brokers.size()) ++reduced_count;
        const size_t count = std::clamp<size_t>(replicas.size(), 1, brokers.size());
        std::erase_if(replicas, [this](int32_t broker) { return !plan_.brokers.contains(broker); });
        while (replicas.size() < count)
          if (const int32_t broker = brokers[next++ % brokers.size()]; std::ranges::count(replicas, broker) == 0)
            replicas.push_back(broker);
      }
    if (reduced_count > 0)
      report_.differences.push_back(fmt::format(
          "{} would have only {}. To keep the replication factors, restore each of the brokers with --brokers {}.",
          pluralize(reduced_count, "partition"), pluralize(brokers.size(), "replica"),
          fmt::join(former_brokers_, ",")));
  }

  // Otherwise a file that lacks the lost cluster's log.retention.ms would make the node delete the history. The plan of
  // several nodes must not depend on the file of one.
  void keep_topic_defaults() {
    if (former_.from_file.empty() || !node_.is_broker) return;
    const bool is_alone = !node_.is_in_cluster() && plan_.brokers.size() == 1;
    const ConfigMap before = former_.topic_defaults(former_.from_file);
    for (const auto& [name, value] : former_.topic_defaults(input_.config.static_config)) {
      if (before.at(name) == value) continue;
      const std::string change =
          fmt::format("The default {} of topics was {}, but is {} in this file.", name, before.at(name), value);
      if (!is_alone) {
        report_.differences.push_back(change);
        continue;
      }
      for (auto& [topic_name, topic] : plan_.topics) topic.configs.try_emplace(name, before.at(name));
      report_.notes.push_back(fmt::format("{} Topics that used it now have {}={}.", change, name, before.at(name)));
    }
  }

  void add_users() {
    for (const metadata::MetadataRecord& record : input_.users) {
      former_users_.erase(std::get<protocol::UserScramCredentialRecord>(record.message).name);
      plan_.settings.push_back(record);
    }
    if (!former_users_.empty())
      report_.differences.push_back(
          fmt::format("The backup holds no passwords, so these SCRAM users could not log in: {}. Add them with "
                      "--add-scram, or afterward with moldau user add NAME.",
                      fmt::join(former_users_, ", ")));
  }

  void check_single_broker_settings() {
    const std::initializer_list<std::pair<std::string_view, std::string_view>> topics{
        {protocol::offsets_topic, "offsets.topic.replication.factor"},
        {protocol::transaction_state_topic, "transaction.state.log.replication.factor"},
        {protocol::share_group_state_topic, "share.coordinator.state.topic.replication.factor"},
        {"", "default.replication.factor"}};
    for (const auto& [topic, key] : topics)
      if (plan_.brokers.size() == 1 && !plan_.topics.contains(topic) &&
          metadata::node_integer(plan_.broker_config, key) > 1)
        report_.steps.push_back(
            fmt::format("To create {} before more brokers join, set {}=1.", topic.empty() ? "topics" : topic, key));
  }

  const ClusterPlanInput& input_;
  const metadata::NodeConfig& node_;
  RestoreReport& report_;
  FormerSettings former_;
  ClusterPlan plan_;
  std::map<Uuid, PlannedTopic*> by_id_;
  std::set<int32_t> former_brokers_;
  std::set<std::string> former_users_;
  std::set<Uuid> skipped_;
};

// The restored log goes on in `epoch`, with markers of its own, and the backup lacks the mirror's login.
ConfigMap with_mirror_stopped(ConfigMap configs, LeaderEpoch epoch) {
  const metadata::MirrorConfig mirror = metadata::topic_config({}, configs).mirror;
  if (mirror.state == metadata::MirrorState::none) return configs;
  configs["moldau.mirror.state"] = name_of(metadata::MirrorState::stopped);
  configs["moldau.mirror.failover"] = "true";
  configs["moldau.mirror.epoch"] =
      std::to_string(mirror.is_read_only() ? epoch.value() : std::min(mirror.epoch, epoch.value()));
  return configs;
}

metadata::TopicConfig planned_config(const ClusterPlan& plan, const PlannedTopic& topic) {
  return metadata::topic_config(metadata::topic_defaults(plan.broker_config), topic.configs);
}

}  // namespace

storage::LogConfig ClusterPlan::log_config(const PlannedTopic& topic) const {
  return replicas::log_config(planned_config(*this, topic));
}

bool ClusterPlan::is_backed_up(const PlannedTopic& topic) const { return planned_config(*this, topic).backup_enable; }

result<ClusterPlan, std::string> plan_cluster(const ClusterPlanInput& input, RestoreReport& report) {
  return ClusterPlanner(input, report).run();
}

// The replicas are eligible leaders (KIP-966). A broker that was not restored cannot name the epoch of its
// registration, and so loses that standing before it can be elected with an empty log.
metadata::MetadataRecords snapshot_records(const ClusterPlan& plan, const Counters& counters) {
  metadata::MetadataRecords records = plan.features;
  metadata::MetadataImage image;
  image.features = metadata::finalized_by(plan.features);
  const bool has_elr = image.feature_level(metadata::eligible_leader_replicas_feature) > 0;
  if (has_elr)
    for (const int32_t broker : plan.brokers)
      records.push_back(
          metadata::broker_record({.id = broker, .epoch = counters.broker_epoch()}, image.metadata_version()));
  for (const auto& [name, topic] : plan.topics) {
    records.emplace_back(protocol::TopicRecord{.name = name, .topic_id = topic.id}, 0);
    for (int32_t index = 0; const std::vector<int32_t>& replicas : topic.replicas) {
      metadata::Partition partition{.index = index++,
                                    .replicas = replicas,
                                    .directories = std::vector(replicas.size(), metadata::unassigned_directory),
                                    .leader_epoch = counters.leader_epoch.value(),
                                    .partition_epoch = 0};
      (has_elr ? partition.eligible_leader_replicas : partition.isr) = replicas;
      std::ranges::sort(partition.eligible_leader_replicas);
      records.push_back(metadata::partition_record(topic.id, partition, image.metadata_version()));
    }
    for (const auto& [key, value] : with_mirror_stopped(topic.configs, counters.leader_epoch))
      records.emplace_back(protocol::ConfigRecord{.resource_type = static_cast<int8_t>(ResourceType::topic),
                                                  .resource_name = name,
                                                  .name = key,
                                                  .value = value},
                           0);
  }
  records.insert(records.end(), plan.settings.begin(), plan.settings.end());
  records.emplace_back(
      protocol::ProducerIdsRecord{.broker_id = -1, .broker_epoch = -1, .next_producer_id = counters.next_producer_id},
      0);
  return records;
}

}  // namespace moldau::tiers
