#include <algorithm>
#include <utility>

#include "client/admin/log_directories.h"
#include "doctor/collectors/collectors.h"
#include "doctor/schedule_settings.h"
#include "doctor/tier_settings.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace moldau::doctor {

namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

constexpr size_t partitions_per_request = 2'000;

int64_t timestamp_of(const CollectorContext& context, OffsetKind kind) {
  switch (kind) {
    case OffsetKind::start:
      return client::earliest_offset;
    case OffsetKind::end:
    case OffsetKind::last_stable:
      return client::latest_offset;
    case OffsetKind::local_start:
      return client::earliest_local_offset;
    case OffsetKind::uploaded_end:
      return latest_tiered_offset;
    case OffsetKind::first_in_window:
      return context.cluster.environment().wall_clock_ms() - context.options.window_ms;
  }
  MOLDAU_UNREACHABLE("unknown offset kind");
}

bool is_for_tiered_topics(OffsetKind kind) {
  return kind == OffsetKind::local_start || kind == OffsetKind::uploaded_end;
}

void record_offset(PartitionSnapshot& partition, OffsetKind kind, int64_t offset) {
  switch (kind) {
    case OffsetKind::start:
      partition.start = offset;
      return;
    case OffsetKind::end:
      partition.end = offset;
      return;
    case OffsetKind::local_start:
      partition.tiers.local_start = offset;
      return;
    case OffsetKind::uploaded_end:
      if (partition.tiers.local_start < 0) return;
      partition.tiers.uploaded_end = std::max(offset + 1, partition.tiers.local_start);
      partition.tiers.has_uploads = offset >= 0;
      return;
    case OffsetKind::last_stable:
      partition.last_stable = offset;
      return;
    case OffsetKind::first_in_window:
      partition.window_start_offset = offset >= 0 ? offset : partition.end;
  }
}

// A sole replica remains leader even if its log cannot be opened, so the Metadata response does not list the replica as
// offline. Mark it offline when ListOffsets returns KAFKA_STORAGE_ERROR.
void mark_leader_offline(client::PartitionMetadata& partition) {
  if (std::ranges::find(partition.offline_replicas, partition.leader_id) == partition.offline_replicas.end())
    partition.offline_replicas.push_back(partition.leader_id);
}

// The partitions are split across several ListOffsets requests, so that one large request does not delay the broker's
// other clients.
task<void> fetch_offsets(CollectorContext& context, int32_t leader, std::vector<ListOffsetsRequest> requests,
                         OffsetKind kind) {
  const auto broker = co_await context.cluster.broker(leader);
  if (!broker) co_return context.record_failure(leader, broker.error());
  // An older broker would take the sentinels for timestamps.
  const auto version = (*broker)->choose_version(ListOffsetsRequest::api_key, ListOffsetsRequest::valid_versions);
  if (is_for_tiered_topics(kind) && version.value_or(0) < first_version_with_tiered_offsets)
    co_return context.record_skipped("is too old to report on tiered storage", "broker " + std::to_string(leader));
  for (ListOffsetsRequest& request : requests) {
    const auto response = co_await (*broker)->call<ListOffsetsResponse>(std::move(request));
    if (!response) co_return context.record_failure(leader, response.error());
    for (const auto& topic_response : response->message.topics) {
      TopicSnapshot& topic = context.snapshot.topics[topic_response.name];
      for (const auto& partition : topic_response.partitions) {
        const auto index = static_cast<size_t>(partition.partition_index);
        if (index >= topic.partitions.size()) continue;
        // For the other kinds, this error may be about remote storage.
        const bool is_storage_error = partition.error_code == ErrorCode::kafka_storage_error;
        const bool is_offline = is_storage_error && (kind == OffsetKind::end || kind == OffsetKind::start);
        if (partition.error_code == ErrorCode::none)
          record_offset(topic.partitions[index], kind, partition.offset);
        else if (kind == OffsetKind::uploaded_end && topic.partitions[index].tiers.local_start >= 0 &&
                 (is_storage_error || partition.error_code == ErrorCode::replica_not_available))
          topic.partitions[index].tiers.error = partition.error_code;
        else if (is_offline)
          mark_leader_offline(topic.metadata.partitions[index]);
        else if (partition.error_code == ErrorCode::topic_authorization_failed)
          context.record_skipped("not authorized to list its offsets (DESCRIBE)", "topic " + topic_response.name);
        else if (kind == OffsetKind::start && partition.error_code != ErrorCode::unknown_topic_or_partition)
          context.record_skipped(fmt::format("cannot list its offsets: {}", protocol::error_name(partition.error_code)),
                                 "topic " + topic_response.name);
      }
    }
  }
}

task<void> fetch_sizes(CollectorContext& context, int32_t broker) {
  const auto directories = co_await describe_log_dirs(context, broker);
  if (!directories) co_return context.record_failure(broker, directories.error());
  for (const auto& directory : *directories) {
    TieredDisk disk{.broker = broker, .path = directory.path, .usable_bytes = directory.usable_bytes};
    for (const auto& replica : directory.replicas) {
      const auto topic = context.snapshot.topics.find(replica.topic);
      const auto index = static_cast<size_t>(replica.partition);
      if (topic == context.snapshot.topics.end() || index >= topic->second.partitions.size()) continue;
      if (topic->second.metadata.partitions[index].leader_id == broker && !replica.is_future)
        topic->second.partitions[index].bytes = replica.size_bytes;
      if (topic->second.partitions[index].tiers.local_start >= 0)
        disk.replicas.push_back({replica.topic, replica.partition});
    }
    if (!disk.replicas.empty()) context.snapshot.tiered_disks.push_back(std::move(disk));
  }
}

void add_to_snapshot(CollectorContext& context, const std::vector<client::TopicMetadata>& topics) {
  context.cluster.cache_topics(topics);
  for (const client::TopicMetadata& topic : topics) {
    TopicSnapshot& entry = context.snapshot.topics[topic.name];
    entry.metadata = topic;
    entry.partitions.resize(topic.partitions.size());
  }
}

task<void> add_topics(CollectorContext& context, std::set<std::string> names) {
  std::erase_if(names, [&](const std::string& name) { return name.empty() || context.snapshot.topics.contains(name); });
  const auto topics = co_await context.cluster.existing_topics({names.begin(), names.end()});
  if (!topics) co_return context.record_skipped(topics.error().message, "some topics");
  add_to_snapshot(context, *topics);
  context.snapshot.idle_topics -= std::min(context.snapshot.idle_topics, std::ssize(*topics));
}

task<void> list_awake_topics(CollectorContext& context, int32_t broker, std::set<std::string>& names) {
  const auto connection = co_await context.cluster.broker(broker);
  if (!connection) co_return context.record_failure(broker, connection.error());
  ListOffsetsRequest request{
      .replica_id = -1, .lists_awake_partitions = true, .written_within_ms = context.snapshot.window_ms};
  const auto response = co_await (*connection)->call<ListOffsetsResponse>(std::move(request));
  if (!response) co_return context.record_failure(broker, response.error());
  for (const auto& topic : response->message.topics) names.insert(topic.name);
}

}  // namespace

task<client::client_result<>> collect_topics(CollectorContext& context) {
  MOLDAU_CO_TRY(const auto listed, co_await context.cluster.notable_topics());
  add_to_snapshot(context, listed.topics);
  if (listed.omitted == 0) co_return client::client_result<>{};
  context.has_all_topics = false;
  context.snapshot.idle_topics = listed.omitted;
  std::set<std::string> awake;
  runtime::Scope scope;
  for (const auto& broker : context.snapshot.brokers)
    if (!broker.is_fenced) scope.spawn(list_awake_topics(context, broker.id, awake));
  co_await scope.join();
  co_await add_topics(context, std::move(awake));
  co_return client::client_result<>{};
}

task<void> add_topics_of_groups(CollectorContext& context) {
  if (context.has_all_topics) co_return;
  std::set<std::string> names;
  for (const auto& [id, group] : context.snapshot.groups)
    for (const auto& [partition, position] : group.positions) names.insert(partition.topic);
  co_await add_topics(context, std::move(names));
}

task<void> add_named_topics(CollectorContext& context) {
  if (context.has_all_topics) co_return;
  const ClusterSnapshot& snapshot = context.snapshot;
  std::set<std::string> names;
  for (const auto& [id, group] : snapshot.groups)
    if (const auto setting = group.settings.find(std::string(client::dead_letter_topic_config));
        setting != group.settings.end())
      names.insert(setting->second.value.value_or(""));
  for (const auto& [name, topic] : snapshot.topics) names.insert(schedule_settings(topic.settings).target);
  for (const FlaggedClient& client : snapshot.flagged_clients) names.insert(client.topic);
  co_await add_topics(context, std::move(names));
  co_await collect_configs(context);
}

task<client::client_result<std::vector<client::LogDirectoryMetadata>>> describe_log_dirs(CollectorContext& context,
                                                                                         int32_t broker) {
  constexpr size_t max_named_partitions = 5'000;  // more could exceed the broker's limit for a request
  std::vector<TopicPartition> partitions;
  for (const auto& [name, topic] : context.snapshot.topics)
    for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) partitions.push_back({name, index});
  if (context.has_all_topics || partitions.size() > max_named_partitions)
    return client::describe_broker_log_dirs(context.cluster, broker);
  return client::describe_broker_log_dirs(context.cluster, broker, std::move(partitions));
}

task<void> collect_offsets(CollectorContext& context, OffsetKind kind) {
  const int64_t timestamp = timestamp_of(context, kind);
  std::map<int32_t, std::vector<ListOffsetsRequest>> requests;
  std::map<int32_t, size_t> partition_counts;  // by leader
  const auto isolation =
      kind == OffsetKind::last_stable ? client::Isolation::read_committed : client::Isolation::read_uncommitted;
  for (auto& [name, topic] : context.snapshot.topics) {
    if (is_for_tiered_topics(kind) && !tier_settings(topic.settings).is_tiered) continue;
    for (size_t index = 0; index < topic.metadata.partitions.size(); ++index) {
      const int32_t leader = topic.metadata.partitions[index].leader_id;
      if (leader < 0 || context.snapshot.unresponsive_brokers.contains(leader)) continue;
      PartitionSnapshot& partition = topic.partitions[index];
      if (kind == OffsetKind::first_in_window && partition.start == partition.end) {
        partition.window_start_offset = partition.end;
        continue;
      }
      if (kind == OffsetKind::first_in_window && partition.tiers.is_window_remote) continue;
      if (partition_counts[leader]++ % partitions_per_request == 0)
        requests[leader].push_back(
            {.replica_id = -1, .isolation_level = static_cast<int8_t>(isolation), .timeout_ms = 5'000});
      ListOffsetsRequest& request = requests[leader].back();
      if (request.topics.empty() || request.topics.back().name != name) request.topics.emplace_back().name = name;
      auto& query = request.topics.back().partitions.emplace_back();
      query.partition_index = static_cast<int32_t>(index);
      query.timestamp = timestamp;
      query.is_arrival_time = kind == OffsetKind::first_in_window;
    }
  }
  runtime::Scope scope;
  for (auto& [leader, leader_requests] : requests)
    scope.spawn(fetch_offsets(context, leader, std::move(leader_requests), kind));
  co_await scope.join();
}

task<void> collect_configs(CollectorContext& context) {
  std::vector<std::string> config_names{"min.insync.replicas",
                                        "unclean.leader.election.enable",
                                        "cleanup.policy",
                                        "retention.ms",
                                        "retention.bytes",
                                        "segment.bytes",
                                        "moldau.backup.enable",
                                        "moldau.restore.point",
                                        std::string(client::dead_letter_enable_config)};
  for (const std::string& name : schedule_config_names()) config_names.push_back(name);
  for (const std::string& name : tier_config_names()) config_names.push_back(name);
  for (const char* name : retired_delivery_configs) config_names.emplace_back(name);
  std::vector<std::string> unauthorized;
  auto next = context.snapshot.topics.begin();
  while (next != context.snapshot.topics.end()) {
    std::vector<std::string> names;
    for (; next != context.snapshot.topics.end() && names.size() < client::topics_per_request; ++next)
      if (next->second.settings.empty()) names.push_back(next->first);
    auto configs =
        co_await client::describe_topic_configs(context.cluster, std::move(names), config_names, &unauthorized);
    if (!configs) co_return context.record_skipped(configs.error().message, "topic configs");
    for (auto& [name, settings] : *configs) context.snapshot.topics[name].settings = std::move(settings);
  }
  for (const std::string& name : unauthorized)
    context.record_skipped("not authorized to describe its configs (DESCRIBE_CONFIGS)", "topic " + name);
}

task<void> collect_sizes(CollectorContext& context) {
  runtime::Scope scope;
  for (const auto& broker : context.snapshot.brokers)
    if (!broker.is_fenced && !context.snapshot.unresponsive_brokers.contains(broker.id))
      scope.spawn(fetch_sizes(context, broker.id));
  co_await scope.join();
}

}  // namespace moldau::doctor
