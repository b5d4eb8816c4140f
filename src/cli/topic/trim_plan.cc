#include "cli/topic/trim_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/configs.h"
#include "protocol/topic_name.h"
#include "tooling/all_groups.h"

namespace moldau::cli {

using client::client_result;
using client::Error;
using client::task;

namespace {

// Returns one offset for each partition; -1 if no record is at or after the timestamp.
task<client_result<std::vector<int64_t>>> offsets_at(client::Cluster& cluster, const tooling::PartitionList& source,
                                                     int64_t timestamp, client::Isolation isolation) {
  std::vector<client::OffsetQuery> queries;
  for (const int32_t partition : source.partitions) queries.push_back({{source.topic, partition}, timestamp});
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries), isolation));
  std::vector<int64_t> offsets;
  for (const client::ListOffsetsResult& entry : found) {
    if (entry.error) co_return fail(Error(*entry.error));
    offsets.push_back(entry.offset);
  }
  co_return offsets;
}

// Without permission to describe configs, assumes "delete" and leaves the check to the broker.
task<std::string> cleanup_policy_of(client::Cluster& cluster, std::string topic) {
  const auto configs = co_await client::topic_configs(cluster, std::move(topic));
  if (configs)
    for (const client::ConfigEntry& entry : *configs)
      if (entry.name == "cleanup.policy" && entry.value) co_return *entry.value;
  co_return "delete";
}

}  // namespace

task<client_result<TrimPlan>> plan_trim(client::Cluster& cluster, tooling::PartitionList source, TrimTarget target) {
  if (protocol::is_internal_topic(source.topic) || source.topic == protocol::remote_log_metadata_topic)
    co_return fail(Error{.kind = Error::Kind::server,
                         .code = protocol::ErrorCode::invalid_topic_exception,
                         .message = fmt::format("cannot trim {}: the brokers keep their own state in it", source.topic),
                         .advice = source.topic == protocol::offsets_topic
                                       ? "To remove a group's offsets: moldau group delete NAME"
                                       : ""});
  MOLDAU_CO_TRY(const client::TopicPtr topic, co_await cluster.topic(source.topic, false, false));
  if (source.partitions.empty())
    for (size_t i = 0; i < topic->partitions.size(); ++i) source.partitions.push_back(static_cast<int32_t>(i));
  const std::string policy = co_await cleanup_policy_of(cluster, source.topic);
  if (policy.contains("compact") && !policy.contains("delete"))
    co_return fail(Error{
        .kind = Error::Kind::server,
        .code = protocol::ErrorCode::policy_violation,
        .message =
            fmt::format("cannot trim {}: it is compacted, and keeps the latest value of every key", source.topic),
        .advice = fmt::format("To allow it: moldau topic alter {} --set cleanup.policy=compact,delete retention.ms=-1 "
                              "retention.bytes=-1",
                              source.topic)});

  // The end comes before the time, so that records which arrive in between are kept.
  using enum client::Isolation;
  MOLDAU_CO_TRY(const auto starts, co_await offsets_at(cluster, source, client::earliest_offset, read_uncommitted));
  MOLDAU_CO_TRY(const auto ends, co_await offsets_at(cluster, source, client::latest_offset, read_uncommitted));
  MOLDAU_CO_TRY(const auto stable_ends, co_await offsets_at(cluster, source, client::latest_offset, read_committed));
  std::vector<int64_t> wanted(ends.size(), target.offset.value_or(-1));
  if (target.time_ms) {
    MOLDAU_CO_TRY(wanted, co_await offsets_at(cluster, source, *target.time_ms, read_uncommitted));
  }
  TrimPlan plan{.is_compacted = policy.contains("compact")};
  for (size_t i = 0; i < ends.size(); ++i) {
    const client::TopicPartition partition{source.topic, source.partitions[i]};
    if (target.offset && *target.offset > ends[i])
      co_return fail(Error{
          .kind = Error::Kind::server,
          .code = protocol::ErrorCode::offset_out_of_range,
          .message =
              fmt::format("cannot trim {} to offset {}: it ends at {}", name_of(partition), *target.offset, ends[i]),
          .advice = "Each partition has its own offsets; choose one with --partitions, or use --before or --all"});
    const int64_t new_start = std::max(starts[i], wanted[i] < 0 ? ends[i] : std::min(wanted[i], ends[i]));
    plan.partitions.push_back({partition, starts[i], new_start, ends[i], stable_ends[i]});
  }
  std::vector<client::CountQuery> queries;
  for (const PartitionTrim& trim : plan.partitions) queries.push_back({trim.partition, trim.start, trim.new_start});
  MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, std::move(queries)));
  for (size_t i = 0; i < counts.size(); ++i) {
    if (!counts[i]) co_return fail(Error(counts[i].error()));
    plan.partitions[i].deleted = {counts[i]->records, counts[i]->is_estimate};
  }
  co_return plan;
}

task<client_result<std::vector<UnreadRecords>>> find_unread_records(client::Cluster& cluster, const TrimPlan& plan) {
  MOLDAU_CO_TRY(const auto groups, co_await tooling::describe_all_groups(cluster));
  std::vector<client::CountQuery> queries;
  std::vector<const std::string*> group_ids;
  for (const client::GroupWithOffsets& group : groups)
    for (const client::CommittedOffset& committed : group.offsets) {
      const auto trim = std::ranges::lower_bound(plan.partitions, committed.partition, {}, &PartitionTrim::partition);
      if (trim == plan.partitions.end() || trim->partition != committed.partition) continue;
      queries.push_back({committed.partition, committed.offset, trim->new_start});
      group_ids.push_back(&group.description.id);
    }
  MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, std::move(queries)));
  std::vector<UnreadRecords> losses;
  for (size_t i = 0; i < counts.size(); ++i) {
    if (!counts[i]) co_return fail(Error(counts[i].error()));
    if (counts[i]->records == 0) continue;
    if (losses.empty() || losses.back().group != *group_ids[i]) losses.push_back({*group_ids[i]});
    losses.back().count += counts[i]->records;
  }
  std::ranges::sort(losses, [](const UnreadRecords& a, const UnreadRecords& b) {
    return a.count != b.count ? a.count > b.count : a.group < b.group;
  });
  co_return losses;
}

}  // namespace moldau::cli
