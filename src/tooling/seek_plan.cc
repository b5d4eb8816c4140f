#include "tooling/seek_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <utility>

#include "client/groups/share_groups.h"

namespace moldau::tooling {

using client::client_result;
using client::Error;
using client::task;
using client::TopicPartition;

namespace {

task<client_result<std::vector<OffsetChange>>> partitions_to_reset(client::Cluster& cluster, const std::string& group,
                                                                   std::vector<PartitionList> partition_lists) {
  const auto description = co_await client::describe_group(cluster, group);
  const std::string group_type = description ? description->type : "";
  MOLDAU_CO_TRY(const auto committed, co_await client::offsets_of(cluster, group, group_type));
  std::map<TopicPartition, int64_t> old_offsets;
  for (const auto& offset : committed) old_offsets[offset.partition] = offset.offset;
  std::vector<OffsetChange> changes;
  if (partition_lists.empty()) {
    for (const auto& [partition, offset] : old_offsets) changes.push_back({partition, offset});
    if (changes.empty()) {
      co_return fail(Error{.kind = Error::Kind::invalid,
                           .message = fmt::format("group {} has no committed offsets", group),
                           .advice = "Specify the partitions: --topic orders, or --topic orders:0,2"});
    }
    co_return changes;
  }
  for (PartitionList& list : partition_lists) {
    MOLDAU_CO_TRY(const auto topic, co_await cluster.topic(list.topic));
    if (list.partitions.empty()) {
      for (size_t i = 0; i < topic->partitions.size(); ++i) list.partitions.push_back(static_cast<int32_t>(i));
    }
    for (const int32_t index : list.partitions) {
      const TopicPartition partition{list.topic, index};
      const auto it = old_offsets.find(partition);
      changes.push_back({partition, it == old_offsets.end() ? -1 : it->second});
      // The list may name up to a million nonexistent partitions. Stop at the first, which is enough to make the offset
      // lookup fail.
      if (std::cmp_greater_equal(index, topic->partitions.size())) break;
    }
  }
  co_return changes;
}

task<client_result<>> resolve_new_offsets(client::Cluster& cluster, SeekTarget target,
                                          std::vector<OffsetChange>& changes) {
  std::vector<client::OffsetQuery> queries;
  for (const OffsetChange& change : changes) {
    queries.push_back({change.partition, client::earliest_offset});
    queries.push_back({change.partition, client::latest_offset});
    if (target.kind == SeekTarget::Kind::time) queries.push_back({change.partition, target.value});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  const size_t queries_per_partition = target.kind == SeekTarget::Kind::time ? 3 : 2;
  for (size_t i = 0; i < changes.size(); ++i) {
    for (size_t j = 0; j < queries_per_partition; ++j) {
      if (found[queries_per_partition * i + j].error) co_return fail(*found[queries_per_partition * i + j].error);
    }
    const int64_t start = found[queries_per_partition * i].offset;
    const int64_t end = found[queries_per_partition * i + 1].offset;
    OffsetChange& change = changes[i];
    switch (target.kind) {
      case SeekTarget::Kind::earliest:
        change.new_offset = start;
        break;
      case SeekTarget::Kind::latest:
        change.new_offset = end;
        break;
      case SeekTarget::Kind::offset:
        change.new_offset = target.value;
        break;
      case SeekTarget::Kind::shift:
        if (__builtin_add_overflow(change.old_offset < 0 ? start : change.old_offset, target.value, &change.new_offset))
          change.new_offset = target.value < 0 ? start : end;
        break;
      case SeekTarget::Kind::time:
        change.new_offset =
            found[queries_per_partition * i + 2].offset < 0 ? end : found[queries_per_partition * i + 2].offset;
        break;
    }
    change.new_offset = std::clamp(change.new_offset, start, std::max(start, end));
  }
  co_return client_result<>{};
}

}  // namespace

task<client_result<std::vector<OffsetChange>>> plan_seek(client::Cluster& cluster, std::string group, SeekTarget target,
                                                         std::vector<PartitionList> partition_lists) {
  if (target.kind == SeekTarget::Kind::time && target.value < 0)
    target.value = std::max<int64_t>(0, cluster.environment().wall_clock_ms() + target.value);
  MOLDAU_CO_TRY(auto changes, co_await partitions_to_reset(cluster, group, std::move(partition_lists)));
  MOLDAU_CO_CHECK(co_await resolve_new_offsets(cluster, target, changes));
  co_return changes;
}

task<client_result<>> seek_group(client::Cluster& cluster, std::string group,
                                 const std::vector<OffsetChange>& changes) {
  // The coordinator rejects these commits while the group has members. Checking first gives a clearer error.
  const auto description = co_await client::describe_group(cluster, group);
  if (description && !description->members.empty()) {
    const size_t member_count = description->members.size();
    co_return fail(
        Error{.kind = Error::Kind::server,
              .code = protocol::ErrorCode::non_empty_group,
              .message = fmt::format("group {} has {} member{}; offsets can be reset only while the group is empty",
                                     group, member_count, member_count == 1 ? "" : "s"),
              .advice = "Stop its consumers (see moldau group describe), and wait for the session timeout of any that "
                        "crashed. --dry-run works in the meantime"});
  }
  std::vector<client::CommittedOffset> offsets;
  for (const OffsetChange& change : changes)
    offsets.push_back({.partition = change.partition, .offset = change.new_offset});
  if (description && description->type == client::share_group_type)
    co_return co_await client::set_share_group_offsets(cluster, group, std::move(offsets));
  co_return co_await client::commit_offsets(cluster, group, std::move(offsets));
}

boost::json::array offset_changes_json(const std::vector<OffsetChange>& changes) {
  boost::json::array list;
  for (const OffsetChange& change : changes) {
    list.push_back(
        boost::json::object{{"topic", change.partition.topic},
                            {"partition", change.partition.partition},
                            {"before", change.old_offset < 0 ? boost::json::value(nullptr) : change.old_offset},
                            {"after", change.new_offset}});
  }
  return list;
}

}  // namespace moldau::tooling
