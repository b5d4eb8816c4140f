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

task<client_result<std::vector<OffsetChange>>> partitions_to_move(client::Cluster& cluster, const std::string& group,
                                                                  std::vector<PartitionList> lists) {
  const auto description = co_await client::describe_group(cluster, group);
  MOLDAU_CO_TRY(const auto committed,
                co_await client::offsets_of(cluster, group, description ? description->type : ""));
  std::map<TopicPartition, int64_t> before;
  for (const auto& offset : committed) before[offset.partition] = offset.offset;
  std::vector<OffsetChange> moves;
  if (lists.empty()) {
    for (const auto& [partition, offset] : before) moves.push_back({partition, offset});
    if (moves.empty()) {
      co_return fail(Error{.kind = Error::Kind::invalid,
                           .message = fmt::format("group {} has no committed offsets", group),
                           .advice = "Specify the partitions: --topic orders, or --topic orders:0,2"});
    }
    co_return moves;
  }
  for (PartitionList& list : lists) {
    MOLDAU_CO_TRY(const auto topic, co_await cluster.topic(list.topic));
    if (list.partitions.empty()) {
      for (size_t i = 0; i < topic->partitions.size(); ++i) list.partitions.push_back(static_cast<int32_t>(i));
    }
    for (const int32_t index : list.partitions) {
      const TopicPartition partition{list.topic, index};
      const auto it = before.find(partition);
      moves.push_back({partition, it == before.end() ? -1 : it->second});
      // The list may name up to a million nonexistent partitions. Stop at the first, which is enough to make the offset
      // lookup fail.
      if (std::cmp_greater_equal(index, topic->partitions.size())) break;
    }
  }
  co_return moves;
}

task<client_result<>> find_targets(client::Cluster& cluster, SeekTarget target, std::vector<OffsetChange>& moves) {
  std::vector<client::OffsetQuery> queries;
  for (const OffsetChange& move : moves) {
    queries.push_back({move.partition, client::earliest_offset});
    queries.push_back({move.partition, client::latest_offset});
    if (target.kind == SeekTarget::Kind::time) queries.push_back({move.partition, target.number});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  const size_t step = target.kind == SeekTarget::Kind::time ? 3 : 2;
  for (size_t i = 0; i < moves.size(); ++i) {
    for (size_t j = 0; j < step; ++j) {
      if (found[step * i + j].error) co_return fail(*found[step * i + j].error);
    }
    const int64_t start = found[step * i].offset;
    const int64_t end = found[step * i + 1].offset;
    OffsetChange& move = moves[i];
    switch (target.kind) {
      case SeekTarget::Kind::earliest:
        move.after = start;
        break;
      case SeekTarget::Kind::latest:
        move.after = end;
        break;
      case SeekTarget::Kind::offset:
        move.after = target.number;
        break;
      case SeekTarget::Kind::shift:
        if (__builtin_add_overflow(move.before < 0 ? start : move.before, target.number, &move.after))
          move.after = target.number < 0 ? start : end;
        break;
      case SeekTarget::Kind::time:
        move.after = found[step * i + 2].offset < 0 ? end : found[step * i + 2].offset;
        break;
    }
    move.after = std::clamp(move.after, start, std::max(start, end));
  }
  co_return client_result<>{};
}

}  // namespace

task<client_result<std::vector<OffsetChange>>> plan_seek(client::Cluster& cluster, std::string group, SeekTarget target,
                                                         std::vector<PartitionList> lists) {
  if (target.kind == SeekTarget::Kind::time && target.number < 0)
    target.number = std::max<int64_t>(0, cluster.environment().wall_clock_ms() + target.number);
  MOLDAU_CO_TRY(auto moves, co_await partitions_to_move(cluster, group, std::move(lists)));
  MOLDAU_CO_CHECK(co_await find_targets(cluster, target, moves));
  co_return moves;
}

task<client_result<>> seek_group(client::Cluster& cluster, std::string group, const std::vector<OffsetChange>& moves) {
  // The coordinator rejects these commits while the group has members. Checking first gives a clearer error.
  const auto description = co_await client::describe_group(cluster, group);
  if (description && !description->members.empty()) {
    const size_t members = description->members.size();
    co_return fail(
        Error{.kind = Error::Kind::server,
              .code = protocol::ErrorCode::non_empty_group,
              .message = fmt::format("group {} has {} member{}; offsets can be reset only while the group is empty",
                                     group, members, members == 1 ? "" : "s"),
              .advice = "Stop its consumers (see moldau group describe), and wait for the session timeout of any that "
                        "crashed. --dry-run works in the meantime"});
  }
  std::vector<client::CommittedOffset> offsets;
  for (const OffsetChange& move : moves) offsets.push_back({.partition = move.partition, .offset = move.after});
  if (description && description->type == client::share_group_type)
    co_return co_await client::set_share_group_offsets(cluster, group, std::move(offsets));
  co_return co_await client::commit_offsets(cluster, group, std::move(offsets));
}

boost::json::array moves_json(const std::vector<OffsetChange>& moves) {
  boost::json::array list;
  for (const OffsetChange& move : moves) {
    list.push_back(boost::json::object{{"topic", move.partition.topic},
                                       {"partition", move.partition.partition},
                                       {"before", move.before < 0 ? boost::json::value(nullptr) : move.before},
                                       {"after", move.after}});
  }
  return list;
}

}  // namespace moldau::tooling
