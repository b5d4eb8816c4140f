// AlterMirror: a mirror's settings, and the state, leader epochs, configs and ACLs of its topics. See
// docs/internals/mirroring.md.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "controller/controller.h"
#include "controller/min_insync_rules.h"
#include "controller/partition_assignment.h"
#include "metadata/acl_codes.h"
#include "metadata/config/broker_layers.h"
#include "metadata/config/config_checks.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/mirror_start.h"
#include "metadata/config/mirrored_configs.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/config/tiering_rules.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/snapshot_records.h"
#include "protocol/mirror_action.h"
#include "protocol/topic_name.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::MirrorState;
using protocol::AlterMirrorRequest;
using protocol::AlterMirrorResponse;
using protocol::MirrorAction;

namespace {

// No further topic is begun once a write has this many records.
constexpr size_t max_mirror_records = max_records_per_request / 2;
constexpr size_t max_truncations = 800;  // so many fit into one config value

// Builds the records for one request.
class MirrorChange {
 public:
  MirrorChange(Controller& controller, const ControllerOptions& options, const AlterMirrorRequest& request)
      : controller_(controller), options_(options), image_(*controller.image()), request_(request) {}

  ApiError run() {
    const auto action = static_cast<MirrorAction>(request_.action);
    metadata::ConfigMap stored = metadata::mirrors_of(image_)[request_.name];
    if (action == MirrorAction::create && !stored.empty()) return refusal("The mirror {} exists.", request_.name);
    if (action != MirrorAction::create && stored.empty())
      return {protocol::ErrorCode::resource_not_found, fmt::format("There is no mirror {:.100}.", request_.name)};
    if (action == MirrorAction::remove) return remove(stored);
    if (action == MirrorAction::create || action == MirrorAction::update) apply_settings(stored);
    auto parsed = metadata::parse_mirror_settings(request_.name, std::move(stored));
    if (!parsed) return metadata::invalid_config(std::move(parsed.error()));
    mirror_ = std::move(*parsed);
    std::set<std::string_view> names;
    for (const RequestedTopic& topic : request_.topics)
      if (!names.insert(topic.name).second) return refusal("The topic {:.249} is named twice.", topic.name);
    switch (action) {
      case MirrorAction::create:
        return create();
      case MirrorAction::update:
        return check_setting_count();
      case MirrorAction::pause:
        return change_state(MirrorState::paused);
      case MirrorAction::resume:
        return change_state(MirrorState::mirroring);
      case MirrorAction::stop:
      case MirrorAction::fail_over:
        return change_state(MirrorState::stopped);
      case MirrorAction::start:
        return start();
      case MirrorAction::recover:
        return for_each_topic(&MirrorChange::recover_topic), ApiError{};
      case MirrorAction::sync:
        return sync();
      default:
        return metadata::invalid_request("The action is unknown. Upgrade the controllers.");
    }
  }

  ControllerResult<AlterMirrorResponse> outcome;

 private:
  using RequestedTopic = AlterMirrorRequest::Topic;

  template <class... Arguments>
  static ApiError refusal(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
    return {protocol::ErrorCode::policy_violation, fmt::format(text, std::forward<Arguments>(arguments)...)};
  }

  void set_config(metadata::ResourceType type, const std::string& resource, std::string key,
                  std::optional<std::string> value) {
    outcome.records.push_back({protocol::ConfigRecord{.resource_type = std::to_underlying(type),
                                                      .resource_name = resource,
                                                      .name = std::move(key),
                                                      .value = std::move(value)},
                               0});
  }
  void set_setting(std::string_view key, std::optional<std::string> value) {
    set_config(metadata::ResourceType::broker, "", fmt::format("{}{}.{}", metadata::mirror_prefix, request_.name, key),
               std::move(value));
  }
  void set_marker(const std::string& topic, std::string_view key, const auto& value) {
    set_config(metadata::ResourceType::topic, topic, fmt::format("{}{}", metadata::mirror_prefix, key),
               fmt::format("{}", value));
  }
  void set_mirror_state(MirrorState state) {
    if (state != mirror_.state) set_setting("state", std::string(name_of(state)));
  }
  void add_partition(const Uuid& topic_id, const metadata::Partition& partition) {
    outcome.records.push_back(metadata::partition_record(topic_id, partition, image_.metadata_version()));
  }
  [[nodiscard]] bool is_full() { return outcome.response.has_more = outcome.records.size() >= max_mirror_records; }

  // One topic's error does not hold up the others.
  void for_each_topic(ApiError (MirrorChange::*change)(const RequestedTopic&)) {
    for (const RequestedTopic& topic : request_.topics) {
      if (is_full()) return;
      const size_t before = outcome.records.size();
      if (const ApiError error = (this->*change)(topic); !error.is_none()) {
        outcome.records.erase(outcome.records.begin() + static_cast<ptrdiff_t>(before), outcome.records.end());
        outcome.response.notes.push_back(fmt::format("topic {:.249}: {:.2000}", topic.name, error.message));
      } else if (outcome.records.size() > before) {
        outcome.response.changed_topics.push_back(topic.name);
      }
    }
  }

  // --- the mirror ---

  void apply_settings(metadata::ConfigMap& stored) {
    const bool is_new = stored.empty();
    for (const auto& setting : request_.settings) {
      if (setting.name == "state" || (setting.name == "source.cluster.id" && !is_new)) continue;
      if (setting.value)
        stored[setting.name] = *setting.value;
      else if (stored.erase(setting.name) == 0)
        continue;
      set_setting(setting.name, setting.value);
    }
  }

  [[nodiscard]] ApiError check_setting_count() const {
    constexpr size_t max_cluster_configs = 900;  // leaves room below the limit of check_broker_configs()
    if (image_.find_configs(metadata::ResourceType::broker, "").size() + outcome.records.size() <= max_cluster_configs)
      return {};
    return refusal("The cluster has too many settings. Delete a mirror.");
  }

  [[nodiscard]] ApiError check_brokers() const {
    for (const auto& [id, broker] : image_.brokers)
      if (!broker->features.contains(std::string(metadata::mirroring_feature)))
        return refusal("Broker {} runs Apache Kafka or an earlier Moldau. Upgrade it, or unregister it.", id);
    return {};
  }

  ApiError create() {
    if (ApiError error = check_brokers(); !error.is_none()) return error;
    if (ApiError error = check_setting_count(); !error.is_none()) return error;
    if (mirror_.source_cluster_id == options_.cluster_id)
      return refusal("The source has the id of this cluster, {}. Check its address.", options_.cluster_id);
    set_setting("state", std::string(name_of(MirrorState::mirroring)));
    // With the id of a mirrored producer, a producer's records would be taken for duplicates.
    const auto random = [&](int64_t bound) {
      return static_cast<int64_t>(options_.random() % static_cast<uint64_t>(bound));
    };
    const int64_t range = metadata::first_current_producer_id(image_) + (1 + random(255)) * metadata::producer_id_range;
    outcome.records.push_back(
        {protocol::ProducerIdsRecord{
             .broker_id = -1, .broker_epoch = -1, .next_producer_id = range + random(metadata::producer_id_range / 2)},
         0});
    return {};
  }

  ApiError remove(const metadata::ConfigMap& stored) {
    for (const metadata::Topic* topic : metadata::topics_of_mirror(image_, request_.name))
      if (metadata::mirror_config(image_, topic->name).is_read_only())
        return refusal("The mirror still has read-only topics, such as {}. First run: moldau mirror stop {}",
                       topic->name, request_.name);
    for (const auto& [key, value] : stored) set_setting(key, std::nullopt);
    return {};
  }

  ApiError change_state(MirrorState state) {
    std::vector<const metadata::Topic*> topics;
    for (const RequestedTopic& topic : request_.topics) {
      topics.push_back(image_.find_topic(topic.name));
      if (topics.back() == nullptr || metadata::mirror_config(image_, topic.name).name != mirror_.name)
        return refusal("The mirror {} has no topic {:.249}.", mirror_.name, topic.name);
    }
    if (topics.empty()) topics = metadata::topics_of_mirror(image_, mirror_.name);
    if (state != MirrorState::stopped && mirror_.state == MirrorState::stopped)
      return refusal("The mirror is stopped. To make its topics read-only again, run: moldau mirror start {}",
                     mirror_.name);
    if (state == MirrorState::mirroring && mirror_.state == MirrorState::paused && !request_.topics.empty())
      return refusal("The whole mirror is paused. Resume it without naming a topic.");
    for (const metadata::Topic* topic : topics) {
      const metadata::MirrorConfig config = metadata::mirror_config(image_, topic->name);
      if (config.state == state || !config.is_read_only()) continue;
      if (is_full()) return {};
      set_marker(topic->name, "state", name_of(state));
      outcome.response.changed_topics.push_back(topic->name);
      if (state != MirrorState::stopped) continue;
      set_marker(topic->name, "since.ms", request_.timestamp_ms);
      set_marker(topic->name, "failover", request_.action == std::to_underlying(MirrorAction::fail_over));
      raise_epochs(*topic, config.epoch);
    }
    if (request_.topics.empty()) set_mirror_state(state);
    return {};
  }

  // --- leader epochs ---

  [[nodiscard]] static int32_t highest_epoch(const metadata::Topic& topic) {
    int32_t highest = -1;
    for (const metadata::Partition& partition : topic.partitions) highest = std::max(highest, partition.leader_epoch);
    return highest;
  }

  // Begins a new leader epoch of at least `floor` in all partitions, and returns it. A PartitionChangeRecord could only
  // add one.
  int32_t raise_epochs(const metadata::Topic& topic, int32_t floor) {
    const int32_t epoch = std::max(floor, highest_epoch(topic) + 1);
    set_marker(topic.name, "epoch", epoch);
    for (metadata::Partition partition : topic.partitions) {
      partition.leader_epoch = epoch;
      ++partition.partition_epoch;
      add_partition(topic.id, partition);
    }
    return epoch;
  }

  void mark_as_mirrored(const std::string& topic) {
    set_marker(topic, "name", mirror_.name);
    set_marker(topic, "source", mirror_.source_cluster_id);
    set_marker(topic, "state", name_of(MirrorState::mirroring));
    set_marker(topic, "since.ms", request_.timestamp_ms);
  }

  // --- start ---

  ApiError start() {
    if (ApiError error = check_brokers(); !error.is_none()) return error;
    if (mirror_.state == MirrorState::paused)
      return refusal("The mirror is paused. First run: moldau mirror resume {}", mirror_.name);
    for_each_topic(&MirrorChange::start_topic);
    if (!outcome.response.changed_topics.empty() || outcome.response.notes.empty())
      set_mirror_state(MirrorState::mirroring);
    if (mirror_.syncs_acls) adopt_acls();
    return {};
  }

  // The rights that this cluster granted while it was the primary must be revoked when the source revokes them. Those
  // that may also be for a topic outside the mirror stay its own.
  void adopt_acls() {
    std::set<std::string_view> mirrored(outcome.response.changed_topics.begin(), outcome.response.changed_topics.end());
    for (const metadata::Topic* topic : metadata::topics_of_mirror(image_, mirror_.name))
      if (metadata::mirror_config(image_, topic->name).is_read_only()) mirrored.insert(topic->name);
    bool is_standby = !mirrored.empty();
    for (const auto& [name, id] : image_.topic_ids) is_standby &= mirrored.contains(name) || name.starts_with("__");
    for (const auto& [id, acl] : image_.acls) {
      const bool is_mirrored = (metadata::names_one_topic(acl) && mirrored.contains(acl.resource_name)) ||
                               (is_standby && mirror_.selects(acl));
      if (!is_mirrored || id.most_significant == mirror_.id_prefix() ||
          acl.permission_type != std::to_underlying(metadata::AclPermission::allow))
        continue;
      if (is_full()) return;
      outcome.records.push_back({protocol::RemoveAccessControlEntryRecord{.id = id}, 0});
      outcome.records.push_back(
          metadata::acl_record({mirror_.id_prefix(), options_.random_uuid().least_significant}, acl));
    }
  }

  ApiError start_topic(const RequestedTopic& source) {
    const metadata::Topic* topic = image_.find_topic(source.name);
    if (topic == nullptr) return {};
    const metadata::MirrorConfig config = metadata::mirror_config(image_, source.name);
    if (config.is_read_only() && config.name == mirror_.name) return {};
    if (const auto reason = metadata::check_mirror_start(image_, mirror_, *topic, source))
      return refusal("{}", *reason);
    mark_as_mirrored(source.name);
    raise_epochs(*topic, source.leader_epoch + metadata::mirror_epoch_gap);
    return {};
  }

  // --- recover ---

  // The leader becomes the only in-sync replica, as in an unclean election, and every replica truncates when it sees
  // the new epoch.
  ApiError recover_topic(const RequestedTopic& requested) {
    const metadata::Topic* topic = image_.find_topic(requested.name);
    const metadata::MirrorConfig config = metadata::mirror_config(image_, requested.name);
    if (topic == nullptr || config.name != mirror_.name || !config.is_read_only())
      return refusal("It is not mirrored.");
    if (requested.truncations.size() > max_truncations) return refusal("Too many partitions at once.");
    std::vector<metadata::MirrorTruncation> pending;
    const auto is_pending = [&](int32_t index) {
      return std::ranges::count(pending, index, &metadata::MirrorTruncation::partition) > 0;
    };
    for (const auto& truncation : requested.truncations) {
      const metadata::Partition* found = topic->find(truncation.partition_index);
      if (found == nullptr || found->leader_epoch != truncation.leader_epoch || found->leader == metadata::no_leader ||
          truncation.offset < 0 || is_pending(found->index))
        return refusal("Partition {} has changed meanwhile. Try again.", truncation.partition_index);
      if (found->isr.size() < found->replicas.size())
        return refusal("Not all replicas of partition {} are in sync. Bring them back, or reassign it.", found->index);
      metadata::Partition partition = *found;
      partition.isr = {partition.leader};
      partition.eligible_leader_replicas.clear();
      partition.last_known_elr.clear();
      ++partition.leader_epoch;
      ++partition.partition_epoch;
      add_partition(topic->id, partition);
      pending.push_back({partition.index, partition.leader_epoch, truncation.offset});
    }
    for (const metadata::MirrorTruncation& earlier : config.truncations)
      if (!is_pending(earlier.partition) && !is_complete(earlier, *topic)) pending.push_back(earlier);
    if (pending.size() > max_truncations) return refusal("Too many of its partitions are being recovered. Try again.");
    set_truncations(topic->name, pending);
    return {};
  }

  void set_truncations(const std::string& topic, const std::vector<metadata::MirrorTruncation>& truncations) {
    std::vector<std::string> entries;
    for (const auto& [partition, leader_epoch, offset] : truncations)
      entries.push_back(fmt::format("{}:{}:{}", partition, leader_epoch, offset));
    set_marker(topic, "truncations", fmt::format("{}", fmt::join(entries, ",")));
  }

  // --- sync ---

  ApiError sync() {
    if (mirror_.state != MirrorState::mirroring) return {};
    sync_acls();
    for_each_topic(&MirrorChange::sync_topic);
    add_clear_elr_records(image_, outcome.records);
    return {};
  }

  void sync_acls() {
    protocol::CreateAclsRequest creations;
    for (const auto& acl : request_.added_acls)
      creations.creations.push_back({acl.resource_type, acl.resource_name, acl.resource_pattern_type, acl.principal,
                                     acl.host, acl.operation, acl.permission_type});
    auto created = controller_.handle(creations, {});
    for (const auto& result : created.response.results)
      if (result.error_message) outcome.response.notes.push_back("an ACL: " + *result.error_message);
    outcome.records = std::move(created.records);
    for (metadata::MetadataRecord& record : outcome.records)
      std::get<protocol::AccessControlEntryRecord>(record.message).id.most_significant = mirror_.id_prefix();
    for (const Uuid& id : std::set(request_.removed_acl_ids.begin(), request_.removed_acl_ids.end()))
      if (id.most_significant == mirror_.id_prefix() && image_.acls.contains(id))
        outcome.records.push_back({protocol::RemoveAccessControlEntryRecord{.id = id}, 0});
  }

  ApiError sync_topic(const RequestedTopic& source) {
    if (const auto reason = metadata::check_source_epoch(source)) return refusal("{}", *reason);
    if (protocol::is_internal_topic(source.name)) return refusal("Internal topics are not mirrored.");
    const metadata::Topic* topic = image_.find_topic(source.name);
    if (topic == nullptr) return create_topic(source);
    const metadata::MirrorConfig config = metadata::mirror_config(image_, source.name);
    if (config.name != mirror_.name || config.state != MirrorState::mirroring) return {};
    std::vector<metadata::MirrorTruncation> pending = config.truncations;
    if (std::erase_if(pending, [&](const auto& truncation) { return is_complete(truncation, *topic); }) > 0)
      set_truncations(topic->name, pending);
    int32_t epoch = config.epoch;
    if (epoch - source.leader_epoch < metadata::mirror_epoch_gap / 2)
      epoch = raise_epochs(*topic, source.leader_epoch + metadata::mirror_epoch_gap);
    // Copying must go on even if these are refused.
    for (const ApiError& error : {update_configs(source), add_partitions(*topic, source, epoch)})
      if (!error.is_none())
        outcome.response.notes.push_back(fmt::format("topic {}: {:.2000}", topic->name, error.message));
    return {};
  }

  ApiError update_configs(const RequestedTopic& source) {
    if (source.configs.empty()) return {};
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = std::to_underlying(metadata::ResourceType::topic);
    resource.resource_name = source.name;
    for (const auto& config : source.configs) resource.configs.push_back({.name = config.name, .value = config.value});
    auto altered = metadata::alter_configs_as_mirror(request, options_.config, image_);
    std::ranges::move(altered.records, std::back_inserter(outcome.records));
    const auto& response = altered.response.responses.front();
    return {response.error_code, response.error_message.value_or("")};
  }

  ApiError add_partitions(const metadata::Topic& topic, const RequestedTopic& source, int32_t epoch) {
    const auto count = static_cast<int32_t>(topic.partitions.size());
    if (source.partition_count <= count) return {};
    auto added =
        placed_partitions(image_, count, std::min<int32_t>(source.partition_count - count, max_mirror_records),
                          static_cast<int16_t>(topic.partitions.front().replicas.size()), false, options_.random);
    if (!added) return added.error();
    for (metadata::Partition& partition : *added) {
      partition.leader_epoch = epoch;
      add_partition(topic.id, partition);
    }
    return {};
  }

  // Creates the topic as CreateTopics would, but with the source's id and a higher leader epoch.
  ApiError create_topic(const RequestedTopic& source) {
    const Uuid id = source.topic_id.is_zero() ? Uuid{mirror_.id_prefix(), options_.random_uuid().least_significant}
                                              : source.topic_id;
    if (id == metadata_topic_id || image_.find_topic(id) != nullptr || created_ids_.contains(id))
      return refusal("Another topic here has its id, {}.", id);
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = source.name;
    topic.num_partitions = std::clamp<int32_t>(source.partition_count, 0, max_mirror_records);
    topic.replication_factor = mirror_.replication_factor;
    for (const auto& config : source.configs) topic.configs.push_back({config.name, config.value});
    auto created = controller_.handle(request, {});
    if (const auto& response = created.response.topics.front(); response.error_code != protocol::ErrorCode::none)
      return {response.error_code, response.error_message.value_or("")};
    created_ids_.insert(id);
    const int32_t epoch =
        std::max(std::max(source.leader_epoch, 0) + metadata::mirror_epoch_gap, metadata::unused_mirror_epoch(image_));
    for (metadata::MetadataRecord& record : created.records) {
      auto* topic_record = std::get_if<protocol::TopicRecord>(&record.message);
      if (topic_record != nullptr) topic_record->topic_id = id;
      if (auto* partition = std::get_if<protocol::PartitionRecord>(&record.message)) {
        partition->topic_id = id;
        partition->leader_epoch = epoch;
      }
      outcome.records.push_back(std::move(record));
      if (topic_record == nullptr) continue;
      mark_as_mirrored(source.name);
      set_marker(source.name, "epoch", epoch);
    }
    return {};
  }

  Controller& controller_;
  const ControllerOptions& options_;
  const metadata::MetadataImage& image_;
  const AlterMirrorRequest& request_;
  metadata::MirrorSettings mirror_;
  std::set<Uuid> created_ids_;
};

}  // namespace

ControllerResult<AlterMirrorResponse> Controller::handle(const AlterMirrorRequest& request, const RequestContext&) {
  MirrorChange change(*this, options_, request);
  if (ApiError error = change.run(); !error.is_none())
    return {.records = {}, .response = {.error_code = error.code, .error_message = std::move(error.message)}};
  if (request.validate_only) change.outcome.records.clear();
  return std::move(change.outcome);
}

}  // namespace moldau::controller
