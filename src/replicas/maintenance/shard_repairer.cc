#include "replicas/maintenance/shard_repairer.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/maintenance/cleaner.h"
#include "replicas/maintenance/shard_cleaner.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::log_result;
using storage::ReplicaRecords;

namespace {

constexpr int64_t repair_check_interval_us = 1'000'000;
constexpr int64_t retry_interval_us = 10'000'000;

}  // namespace

ShardRepairer::ShardRepairer(ReplicaShard& shard, Cleaner& cleaner) : shard_(shard), cleaner_(cleaner) {
  const auto counter = [&shard](const char* name, const char* help) { return &shard.metrics.counter(name, help); };
  counters_ = {counter("moldau_repaired_ranges_total", "Corrupt ranges repaired from another replica."),
               counter("moldau_repaired_bytes_total", "Bytes copied from other replicas to repair corruption."),
               counter("moldau_failed_repairs_total",
                       "Partition repair attempts in which no replica could supply the records.")};
}

task<void> ShardRepairer::stop() {
  work_.request_stop();
  shard_.corruption_found.notify_all();
  co_await work_.join();
}

task<void> ShardRepairer::run() {
  while (!work_.is_stopping()) {
    // Poll while any partition has retry state. That state must be cleared once the corruption is gone, and there is no
    // signal for that event.
    const int64_t deadline_us = retry_states_.empty() ? INT64_MAX : shard_.shard.now_us() + repair_check_interval_us;
    (void)co_await shard_.corruption_found.wait_until(deadline_us);
    std::vector<PartitionKey> corrupt_partitions;
    for (const auto& [key, partition] : shard_.awake_partitions)
      if (partition->log().has_corruption() || partition->log().corruption().needs_truncation())
        corrupt_partitions.push_back(key);
    std::erase_if(retry_states_, [&](const auto& retry_state) {
      return std::ranges::find(corrupt_partitions, retry_state.first) == corrupt_partitions.end();
    });
    for (const PartitionKey& key : corrupt_partitions)
      if (!work_.is_stopping() && shard_.shard.now_us() >= retry_states_[key].not_before_us)
        co_await wait_unless_hung(work_, shard_.disks_of(key), repair(key));
  }
}

// --- one partition ---

task<void> ShardRepairer::repair(PartitionKey key) {
  const auto found = shard_.awake_partitions.find(key);
  if (found == shard_.awake_partitions.end()) co_return;
  const std::shared_ptr<Partition> partition = found->second;
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  const bool should_truncate = log->corruption().needs_truncation() && may_truncate(key);
  ShardCleaner& cleaner = cleaner_.for_shard(shard_);
  // A partition that is being moved or compacted is retried later. A partition without other replicas cannot be
  // repaired.
  const bool can_repair = should_truncate || (log->has_corruption() && !log->corruption().needs_truncation() &&
                                              !source_brokers(key).empty());
  if (!can_repair || log->health()->is_hung() || !cleaner.reserve(key)) co_return;
  std::string problem;
  if (!log->is_offline()) {
    // The other replica's records may be less compacted than the local ones, so reset the cleaner checkpoint. Writing
    // the checkpoints also persists the corruption state in the seal, before the log is modified.
    partition->set_cleaner_offset(Offset(0));
    if (log->config().is_compacted || should_truncate)
      co_await runtime::call_on(shard_.replicas.first_shard().shard,
                                [this] { return shard_.replicas.directories->checkpoint_all(shard_.replicas); });
    if (should_truncate)
      problem = co_await truncate_corruption(key, partition);
    else
      problem = co_await repair_from_any_replica(key, partition);
  }
  cleaner.end_repair(key, !log->has_corruption());
  RetryState& retry_state = retry_states_[key];
  if (problem.empty()) retry_state.last_error.clear();
  retry_state.not_before_us =
      shard_.shard.now_us() + (retry_state.last_error.empty() ? repair_check_interval_us : retry_interval_us);
  if (problem.empty() || work_.is_stopping()) co_return;
  counters_.failed->add();
  if (std::exchange(retry_state.last_error, problem) != problem)
    log_warning("{}-{}: cannot repair corrupt records yet, will retry: {}", log->topic(), log->partition(), problem);
}

const metadata::Partition* ShardRepairer::registration(PartitionKey key) const {
  const metadata::Topic* topic = shard_.image->find_topic(key.topic_id);
  return topic == nullptr ? nullptr : topic->find(key.partition);
}

// The active brokers that host another replica, leader first. Any replica is a safe source, because it returns only
// committed records.
std::vector<int32_t> ShardRepairer::source_brokers(PartitionKey key) const {
  const metadata::Partition* state = registration(key);
  if (state == nullptr) return {};
  std::vector<int32_t> brokers = state->replicas;
  std::erase_if(brokers, [&](int32_t broker) {
    return broker == shard_.replicas.config.node_id.value() || !shard_.image->is_active(broker);
  });
  if (const auto leader = std::ranges::find(brokers, state->leader); leader != brokers.end())
    std::iter_swap(brokers.begin(), leader);
  return brokers;
}

bool ShardRepairer::may_truncate(PartitionKey key) const {
  const metadata::Partition* state = registration(key);
  const int32_t self = shard_.replicas.config.node_id.value();
  return state != nullptr && state->leader != metadata::no_leader && state->leader != self &&
         (state->is_lost(self) || !shard_.image->metadata_version().has_directory_assignment());
}

// Fetches and discards the range to be truncated, to verify that the source can serve it.
task<log_result<ShardRepairer::SourceCheck>> ShardRepairer::verify_source(PartitionKey key, PeerReplica source,
                                                                          storage::Log& log) {
  SourceCheck check{.has_same_gaps = log.corruption().is_suspected};
  std::vector<std::pair<Offset, Offset>> gaps;
  if (check.has_same_gaps) {
    MOLDAU_CO_TRY(gaps, co_await storage::LogIntegrity::find_suspected_gaps(log));
  }
  // The source may have deleted any prefix, so each segment and each gap is tried from its start.
  const Offset from = log.config().is_compacted ? Offset(0) : log.corruption().truncation_offset;
  std::set<Offset> starts;
  for (const storage::SegmentPtr& segment : log.segments_between(from, Offset(INT64_MAX)))
    starts.insert(std::max(segment->base_offset(), log.log_start_offset()));
  for (const auto& [begin, end] : gaps) starts.insert({begin, end - 1});
  const Offset end = log.log_end_offset();
  for (Offset next = starts.empty() ? end + 1 : *starts.begin(); next <= end;) {
    if (work_.is_stopping() || cleaner_.for_shard(shard_).should_abort(key))
      co_return fail(storage::Error(ErrorCode::operation_not_attempted, "the repair was interrupted"));
    const auto records = co_await fetch(key, source, next);
    if (!records && records.error().code == ErrorCode::offset_out_of_range) {
      const auto later = starts.upper_bound(next);
      if (later == starts.end()) break;
      next = *later;
      continue;
    }
    if (!records) co_return fail(records.error());
    const Offset before = next;
    protocol::BatchCursor cursor(records->batches);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
      const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
      next = header.next_offset();
      const auto overlaps = [&](const auto& gap) { return header.base_offset < gap.second && next > gap.first; };
      if (std::ranges::any_of(gaps, overlaps)) check.has_same_gaps = false;
      check.verified_end = std::min(next, end);
    }
    if (next > before && next < records->end) continue;
    // What follows the last stable offset cannot be read yet, so a gap there cannot be compared.
    if (!gaps.empty() && gaps.back().second > std::max(next, records->end)) check.has_same_gaps = false;
    break;
  }
  co_return check;
}

// A replica that awaits its own truncation refuses to be read; of those, the first in the assignment
// goes first. One that has been truncated, and has not caught up, lacks the offset.
task<std::string> ShardRepairer::find_earlier_repair(PartitionKey key, Offset verified_end) {
  const metadata::Partition* found = registration(key);
  if (found == nullptr || verified_end == no_offset) co_return std::string();
  const metadata::Partition state = *found;
  bool comes_first = true;
  for (const int32_t broker : state.replicas) {
    if (broker == shard_.replicas.config.node_id.value()) comes_first = false;
    if (!state.is_lost(broker) || std::ranges::count(source_brokers(key), broker) == 0) continue;
    ErrorCode error = ErrorCode::none;
    runtime::Scope scope;
    if (const auto peer = co_await PeerReplica::connect(shard_, scope, broker)) {
      if (const auto records = co_await fetch(key, *peer, verified_end - 1); !records) error = records.error().code;
      peer->close();
    }
    co_await scope.join();
    if (error == ErrorCode::offset_out_of_range || (error == ErrorCode::not_leader_or_follower && comes_first))
      co_return fmt::format("the replica on node {} must catch up first, so that two are never erased at once", broker);
  }
  co_return std::string();
}

// Truncation removes intact records along with the corrupt ones, so first verify that the leader can serve the whole
// range.
task<std::string> ShardRepairer::truncate_corruption(PartitionKey key, std::shared_ptr<Partition> partition) {
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  const LeaderEpoch epoch(partition->leader_epoch());
  const int32_t leader = partition->leader_id();
  std::string problem;
  log_result<SourceCheck> check;
  runtime::Scope scope;
  if (const auto source = co_await PeerReplica::connect(shard_, scope, leader)) {
    if (check = co_await verify_source(key, *source, *log); !check) problem = check.error().message;
    source->close();
  } else {
    problem = source.error().message;
  }
  co_await scope.join();
  if (!problem.empty()) co_return fmt::format("node {}: {}", leader, problem);
  if (check->has_same_gaps) {
    co_await storage::LogIntegrity::dismiss_suspicion(*log);
    log_info("{}-{}: node {} has no records in this log's offset gaps either", log->topic(), log->partition(), leader);
    co_return std::string();
  }
  if (problem = co_await find_earlier_repair(key, check->verified_end); !problem.empty()) co_return problem;
  if (!may_truncate(key) || partition->is_leader() || !log->corruption().needs_truncation()) co_return std::string();
  if (const auto truncated = co_await storage::LogIntegrity::truncate_corruption(*log, epoch); !truncated)
    co_return truncated.error().message;
  log_warning("{}-{}: truncated the corrupt log to offset {}; fetching from node {}", log->topic(), log->partition(),
              log->log_end_offset(), leader);
  co_return std::string();
}

task<std::string> ShardRepairer::repair_from_any_replica(PartitionKey key, std::shared_ptr<Partition> partition) {
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  std::string problems;
  bool is_leader_corrupt = false;
  std::optional<Offset>
      unrepairable_offset;  // set if the leader's records cannot be spliced in, or belong to an open transaction
  for (const int32_t broker : source_brokers(key)) {
    std::string problem;
    runtime::Scope scope;
    if (const auto source = co_await PeerReplica::connect(shard_, scope, broker)) {
      ErrorCode fetch_error = ErrorCode::none;
      // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
      const auto read = [&](Offset from) -> task<log_result<ReplicaRecords>> {
        auto records = co_await fetch(key, *source, from);
        if (!records) fetch_error = records.error().code;
        co_return records;
      };
      const storage::RepairOptions options{
          .read = read,
          .should_stop = [&] { return work_.is_stopping() || cleaner_.for_shard(shard_).should_abort(key); },
          .on_repaired = [&](const storage::SegmentRepair& repair) { report_repair(*log, broker, repair); }};
      const auto outcome = co_await storage::repair_log(*log, options);
      source->close();
      if (!outcome) problem = outcome.error().message;
      if (!outcome && broker == partition->leader_id() && log->has_corruption()) {
        const ErrorCode error = outcome.error().code;
        is_leader_corrupt = fetch_error == ErrorCode::corrupt_message;
        if (fetch_error == ErrorCode::none &&
            (error == ErrorCode::corrupt_message || error == ErrorCode::record_list_too_large ||
             error == ErrorCode::offset_not_available))
          unrepairable_offset = storage::LogIntegrity::quarantined_ranges(*log).front().first_offset;
      }
    } else {
      problem = source.error().message;
    }
    co_await scope.join();
    if (problem.empty()) {
      partition->set_beyond_repair(false);
      co_return std::string();
    }
    problems += fmt::format("{}node {}: {}", problems.empty() ? "" : "; ", broker, problem);
  }
  partition->set_beyond_repair(is_leader_corrupt ||
                               (partition->is_leader() && partition->leader_state()->isr_size() == 1));
  if (unrepairable_offset)
    log->record_corruption({.truncation_offset = *unrepairable_offset},
                           "quarantined records cannot be repaired in place");
  co_return problems;
}

void ShardRepairer::report_repair(const storage::Log& log, int32_t source, const storage::SegmentRepair& repair) {
  counters_.repaired->add(repair.ranges.size());
  counters_.bytes->add(repair.bytes_copied);
  for (const storage::CorruptRange& range : repair.ranges)
    log_info("{}-{}: repaired offsets {} to {} with records from node {}{}", log.topic(), log.partition(),
             range.first_offset, range.end_offset - 1, source,
             repair.replaced_all_segments ? ", from which all older records of this compacted log were copied" : "");
}

task<log_result<ReplicaRecords>> ShardRepairer::fetch(PartitionKey key, PeerReplica source, Offset from) {
  const auto found = shard_.awake_partitions.find(key);
  if (found == shard_.awake_partitions.end())
    co_return fail(storage::Error(ErrorCode::unknown_topic_or_partition, "the partition was deleted"));
  const std::shared_ptr<Partition> partition = found->second;
  MOLDAU_CO_TRY(const PeerReplica::FetchResult response, co_await source.fetch(*partition, {.from = from}));
  const auto& data = response.data();
  ReplicaRecords records{.batches = {}, .aborted = {}, .end = Offset(data.last_stable_offset)};
  records.batches.assign(data.records.bytes.begin(), data.records.bytes.end());
  if (data.aborted_transactions)
    for (const auto& aborted : *data.aborted_transactions)
      records.aborted.push_back({ProducerId(aborted.producer_id), Offset(aborted.first_offset)});
  co_return records;
}

}  // namespace moldau::replicas
