#include "client/groups/group_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace moldau::client {

using protocol::ErrorCode;

namespace {

bool is_generation_error(const Error& error) {
  return error.code == ErrorCode::illegal_generation || error.code == ErrorCode::unknown_member_id ||
         error.code == ErrorCode::rebalance_in_progress;
}

}  // namespace

GroupConsumer::GroupConsumer(Cluster& cluster, GroupConsumerOptions options)
    : cluster_(cluster),
      options_(std::move(options)),
      membership_(cluster, {.group_id = options_.group_id,
                            .instance_id = std::nullopt,
                            .topics = options_.topics,
                            .heartbeat_interval_ms = options_.heartbeat_interval_ms}),
      fetcher_(cluster, {.isolation = options_.isolation}) {}

void GroupConsumer::subscribe(std::vector<std::string> topics) {
  if (topics == options_.topics) return;
  const std::set<std::string> kept(topics.begin(), topics.end());
  std::erase_if(uncommitted_, [&](const auto& entry) { return !kept.contains(entry.first.topic); });
  if (options_.topics.empty() && !initial_partition_counts_) initial_partition_counts_.emplace();
  if (initial_partition_counts_)
    std::erase_if(*initial_partition_counts_, [&](const auto& entry) { return !kept.contains(entry.first); });
  membership_.set_topics(topics);
  options_.topics = std::move(topics);
  is_rejoin_needed_ = true;
}

task<client_result<std::vector<FetchedPartition>>> GroupConsumer::poll(int32_t max_wait_ms) {
  if (positions().empty()) {
    co_await runtime::sleep_ms(max_wait_ms);
    co_return std::vector<FetchedPartition>{};
  }
  MOLDAU_CO_TRY(std::vector<FetchedPartition> fetched, co_await fetcher_.poll(max_wait_ms));
  MOLDAU_CO_CHECK(co_await reset_out_of_range(fetched));
  co_return fetched;
}

void GroupConsumer::mark_processed(const TopicPartition& partition, int64_t next_offset) {
  const auto committed = committed_.find(partition);
  if (committed == committed_.end() || committed->second < next_offset) uncommitted_[partition] = {next_offset, true};
}

task<client_result<>> GroupConsumer::ensure_active() {
  if (is_rejoin_needed_) co_return co_await join();
  if (!has_positions_) co_return co_await init_positions();
  MOLDAU_CO_TRY(const bool is_member, co_await membership_.maybe_heartbeat());
  if (!is_member) co_return co_await join();
  const int64_t now_us = runtime::Shard::current().now_us();
  if (now_us - last_commit_us_ >= options_.commit_interval_ms * 1000) {
    const auto committed = co_await commit(cluster_);
    if (!committed && is_generation_error(committed.error())) co_return co_await join();
    if (!committed) co_return committed;
  }
  if (membership_.is_leader() && now_us - last_partition_check_us_ >= options_.partition_check_interval_ms * 1000) {
    MOLDAU_CO_TRY(const bool has_new, co_await has_new_partitions());
    if (has_new) co_return co_await join();
  }
  co_return client_result<>{};
}

task<client_result<bool>> GroupConsumer::has_new_partitions() {
  last_partition_check_us_ = runtime::Shard::current().now_us();
  MOLDAU_CO_TRY(const PartitionCounts counts, co_await count_partitions(false));
  co_return std::ranges::any_of(counts,
                                [this](const auto& entry) { return entry.second > partition_counts_[entry.first]; });
}

task<client_result<GroupConsumer::PartitionCounts>> GroupConsumer::count_partitions(bool wait_for_leaders) {
  PartitionCounts counts;
  for (const std::string& name : options_.topics) {
    cluster_.invalidate_topic(name);
    MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster_.topic(name, false, wait_for_leaders));
    counts[name] = topic->partitions.size();
  }
  co_return counts;
}

task<client_result<>> GroupConsumer::join() {
  is_rejoin_needed_ = true;
  has_positions_ = false;
  // Commit before rejoining: the coordinator still accepts commits from the old generation while it waits for members
  // to rejoin.
  if (const auto committed = co_await commit(cluster_); !committed && !is_generation_error(committed.error()))
    co_return committed;
  // Read the partition count before the new group leader does, so that a partition added in between is detected later.
  MOLDAU_CO_TRY(partition_counts_, co_await count_partitions(true));
  if (!initial_partition_counts_) initial_partition_counts_ = partition_counts_;
  MOLDAU_CO_CHECK(co_await membership_.join());
  is_rejoin_needed_ = false;
  last_partition_check_us_ = runtime::Shard::current().now_us();
  co_return co_await init_positions();
}

task<client_result<>> GroupConsumer::init_positions() {
  while (!positions().empty()) fetcher_.unassign(TopicPartition(positions().begin()->first));
  // The assignment may include newly added partitions.
  for (const std::string& topic : options_.topics) cluster_.invalidate_topic(topic);
  MOLDAU_CO_TRY(const auto committed, co_await committed_offsets(cluster_, options_.group_id, options_.isolation));
  std::map<TopicPartition, int64_t> offsets;
  for (const CommittedOffset& entry : committed) offsets[entry.partition] = entry.offset;
  std::map<TopicPartition, UncommittedOffset> retained_offsets;
  std::vector<TopicPartition> partitions_to_reset;
  for (const TopicPartition& partition : assignment()) {
    // Keep this member's own progress even if the coordinator rejected its commit.
    if (auto uncommitted_entry = uncommitted_.extract(partition)) {
      int64_t& offset = offsets[partition];
      offset = std::max(offset, uncommitted_entry.mapped().next_offset);
      retained_offsets.insert(std::move(uncommitted_entry));
    }
    const auto offset_it = offsets.find(partition);
    if (offset_it == offsets.end())
      partitions_to_reset.push_back(partition);
    else
      fetcher_.assign(partition, offset_it->second);
  }
  for (const auto& [partition, revoked] : uncommitted_) {
    const auto offset_it = offsets.find(partition);
    if (revoked.has_records && (offset_it == offsets.end() || offset_it->second < revoked.next_offset))
      options_.on_warning(fmt::format(
          "{} was reassigned to another member before offset {} was committed; some records will be consumed again",
          name_of(partition), revoked.next_offset));
  }
  uncommitted_ = std::move(retained_offsets);
  committed_ = std::move(offsets);
  if (!partitions_to_reset.empty()) {
    MOLDAU_CO_CHECK(co_await reset_offsets(std::move(partitions_to_reset)));
    // Commit the starting positions. Otherwise a partition's next owner would reset to a later offset and skip the
    // records in between.
    if (const auto commit_result = co_await commit(cluster_);
        !commit_result && !is_generation_error(commit_result.error()))
      co_return commit_result;
  }
  has_positions_ = true;
  ++assignment_count_;
  co_return client_result<>{};
}

task<client_result<>> GroupConsumer::reset_offsets(std::vector<TopicPartition> partitions) {
  std::vector<OffsetQuery> queries;
  for (TopicPartition& partition : partitions) {
    // A partition that was added after this consumer started contains only new records, so resetting to the latest
    // offset would skip them.
    const bool is_new_partition =
        std::cmp_greater_equal(partition.partition, (*initial_partition_counts_)[partition.topic]);
    const bool use_earliest = options_.reset_to_earliest || is_new_partition;
    queries.push_back({std::move(partition), use_earliest ? earliest_offset : latest_offset});
  }
  MOLDAU_CO_TRY(const auto found, co_await find_offsets(cluster_, std::move(queries), options_.isolation));
  for (const ListOffsetsResult& entry : found) {
    if (entry.error) co_return fail(Error(*entry.error));
    fetcher_.assign(entry.partition, entry.offset);
    uncommitted_[entry.partition] = {entry.offset, false};
    committed_.erase(entry.partition);
  }
  co_return client_result<>{};
}

task<client_result<>> GroupConsumer::reset_out_of_range(std::vector<FetchedPartition>& fetched) {
  std::vector<TopicPartition> out_of_range;
  std::erase_if(fetched, [&out_of_range](const FetchedPartition& entry) {
    const bool is_out_of_range = entry.error && entry.error->code == ErrorCode::offset_out_of_range;
    if (is_out_of_range) out_of_range.push_back(entry.partition);
    return is_out_of_range;
  });
  if (out_of_range.empty()) co_return client_result<>{};
  std::map<TopicPartition, int64_t> old_positions = positions();
  if (auto reset_result = co_await reset_offsets(out_of_range); !reset_result) {
    // Report the failed reset only if nothing else was fetched; otherwise the records from other partitions would be
    // lost. The next poll gets OFFSET_OUT_OF_RANGE again and retries the reset.
    if (fetched.empty()) co_return reset_result;
    co_return client_result<>{};
  }
  for (const TopicPartition& partition : out_of_range)
    options_.on_warning(fmt::format("{}: offset {} is out of range; resetting to offset {}", name_of(partition),
                                    old_positions[partition], positions().at(partition)));
  co_return client_result<>{};
}

task<client_result<>> GroupConsumer::commit(Cluster& cluster) {
  last_commit_us_ = runtime::Shard::current().now_us();
  if (uncommitted_.empty()) co_return client_result<>{};
  std::vector<CommittedOffset> offsets;
  for (const auto& [partition, entry] : uncommitted_) offsets.push_back({partition, entry.next_offset});
  MOLDAU_CO_CHECK(
      co_await commit_offsets(cluster, options_.group_id, std::move(offsets), membership_.member_identity()));
  for (const auto& [partition, entry] : uncommitted_) committed_[partition] = entry.next_offset;
  uncommitted_.clear();
  co_return client_result<>{};
}

task<void> GroupConsumer::maybe_heartbeat() { (void)co_await membership_.maybe_heartbeat(); }

task<client_result<>> GroupConsumer::leave(Cluster& cluster) {
  auto committed = co_await commit(cluster);
  (void)co_await membership_.leave_via(cluster);  // on failure, the session simply expires
  co_return committed;
}

}  // namespace moldau::client
