#include <algorithm>
#include <utility>

#include "client/log_directories.h"
#include "doctor/looks.h"
#include "doctor/schedule_settings.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace moldau::doctor {

namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

constexpr size_t partitions_per_request = 2'000;
constexpr size_t topics_per_request = 1'000;

int64_t timestamp_of(const Examination& examination, OffsetKind kind) {
  switch (kind) {
    case OffsetKind::start:
      return client::earliest_offset;
    case OffsetKind::end:
      return client::latest_offset;
    case OffsetKind::first_in_window:
      return examination.cluster.environment().wall_clock_ms() - examination.options.window_ms;
  }
  MOLDAU_UNREACHABLE("unknown offset kind");
}

void note_offset(PartitionFacts& partition, OffsetKind kind, int64_t offset) {
  switch (kind) {
    case OffsetKind::start:
      partition.start = offset;
      return;
    case OffsetKind::end:
      partition.end = offset;
      return;
    case OffsetKind::first_in_window:
      partition.recent_start = offset >= 0 ? offset : partition.end;
  }
}

// A sole replica remains leader even if its log cannot be opened, so the metadata does not show it as offline.
void note_offline(client::PartitionMetadata& partition) {
  if (std::ranges::find(partition.offline, partition.leader_id) == partition.offline.end())
    partition.offline.push_back(partition.leader_id);
}

// Uses several requests to avoid delaying the broker's other clients.
task<void> ask_for_offsets(Examination& examination, int32_t leader, std::vector<ListOffsetsRequest> requests,
                           OffsetKind kind) {
  const auto broker = co_await examination.cluster.broker(leader);
  if (!broker) co_return examination.note_failure(leader, broker.error());
  for (ListOffsetsRequest& request : requests) {
    const auto reply = co_await (*broker)->call<ListOffsetsResponse>(std::move(request));
    if (!reply) co_return examination.note_failure(leader, reply.error());
    for (const auto& answer : reply->message.topics) {
      TopicFacts& topic = examination.facts.topics[answer.name];
      for (const auto& partition : answer.partitions) {
        const auto index = static_cast<size_t>(partition.partition_index);
        if (partition.error_code == ErrorCode::none && index < topic.partitions.size())
          note_offset(topic.partitions[index], kind, partition.offset);
        else if (partition.error_code == ErrorCode::kafka_storage_error && index < topic.metadata.partitions.size())
          note_offline(topic.metadata.partitions[index]);
        else if (partition.error_code == ErrorCode::topic_authorization_failed)
          examination.miss("not authorized to list its offsets (DESCRIBE)", "topic " + answer.name);
      }
    }
  }
}

task<void> ask_for_sizes(Examination& examination, int32_t broker) {
  const auto directories = co_await client::log_directories_of(examination.cluster, broker);
  if (!directories) co_return examination.note_failure(broker, directories.error());
  for (const auto& directory : *directories)
    for (const auto& replica : directory.replicas) {
      const auto topic = examination.facts.topics.find(replica.topic);
      const auto index = static_cast<size_t>(replica.partition);
      if (topic == examination.facts.topics.end() || index >= topic->second.partitions.size()) continue;
      if (topic->second.metadata.partitions[index].leader_id == broker && !replica.is_future)
        topic->second.partitions[index].bytes = replica.size_bytes;
    }
}

}  // namespace

task<void> look_at_offsets(Examination& examination, OffsetKind kind) {
  const int64_t timestamp = timestamp_of(examination, kind);
  std::map<int32_t, std::vector<ListOffsetsRequest>> requests;
  std::map<int32_t, size_t> asked;  // by leader
  for (auto& [name, topic] : examination.facts.topics) {
    for (size_t index = 0; index < topic.metadata.partitions.size(); ++index) {
      const int32_t leader = topic.metadata.partitions[index].leader_id;
      if (leader < 0 || examination.facts.silent_brokers.contains(leader)) continue;
      PartitionFacts& partition = topic.partitions[index];
      if (kind == OffsetKind::first_in_window && partition.start == partition.end) {
        partition.recent_start = partition.end;
        continue;
      }
      if (asked[leader]++ % partitions_per_request == 0)
        requests[leader].push_back({.replica_id = -1, .timeout_ms = 5'000});
      ListOffsetsRequest& request = requests[leader].back();
      if (request.topics.empty() || request.topics.back().name != name) request.topics.emplace_back().name = name;
      auto& wanted = request.topics.back().partitions.emplace_back();
      wanted.partition_index = static_cast<int32_t>(index);
      wanted.timestamp = timestamp;
    }
  }
  runtime::Scope asking;
  for (auto& [leader, of_leader] : requests)
    asking.spawn(ask_for_offsets(examination, leader, std::move(of_leader), kind));
  co_await asking.join();
}

task<void> look_at_settings(Examination& examination) {
  std::vector<std::string> wanted{"min.insync.replicas",
                                  "unclean.leader.election.enable",
                                  "cleanup.policy",
                                  "retention.ms",
                                  "retention.bytes",
                                  "segment.bytes",
                                  std::string(client::takes_dead_letters_config)};
  for (const std::string& name : schedule_config_names()) wanted.push_back(name);
  for (const char* name : retired_delivery_configs) wanted.emplace_back(name);
  std::vector<std::string> refused;
  auto next = examination.facts.topics.begin();
  while (next != examination.facts.topics.end()) {
    std::vector<std::string> names;
    for (; next != examination.facts.topics.end() && names.size() < topics_per_request; ++next)
      names.push_back(next->first);
    auto configs = co_await client::configs_of_topics(examination.cluster, std::move(names), wanted, &refused);
    if (!configs) co_return examination.miss(configs.error().message, "topic configs");
    for (auto& [name, settings] : *configs) examination.facts.topics[name].settings = std::move(settings);
  }
  for (const std::string& name : refused)
    examination.miss("not authorized to describe its configs (DESCRIBE_CONFIGS)", "topic " + name);
}

task<void> look_at_sizes(Examination& examination) {
  runtime::Scope asking;
  for (const auto& broker : examination.facts.brokers)
    if (!broker.is_fenced && !examination.facts.silent_brokers.contains(broker.id))
      asking.spawn(ask_for_sizes(examination, broker.id));
  co_await asking.join();
}

}  // namespace moldau::doctor
