#include "replicas/shard_repairer.h"

#include <algorithm>

#include "base/log.h"
#include "replicas/cleaner.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "replicas/shard_cleaner.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::log_result;
using storage::ReplicaRecords;

namespace {

constexpr int64_t look_interval_us = 1'000'000;
constexpr int64_t retry_interval_us = 10'000'000;

}  // namespace

ShardRepairer::ShardRepairer(ReplicaShard& shard, Cleaner& cleaner) : shard_(shard), cleaner_(cleaner) {
  const auto counter = [&shard](const char* name, const char* help) { return &shard.metrics.counter(name, help); };
  counters_ = {counter("moldau_repaired_ranges_total", "Damaged ranges that were repaired from another replica."),
               counter("moldau_repaired_bytes_total", "Bytes copied from other replicas to repair damage."),
               counter("moldau_failed_repairs_total", "Attempts to repair a partition that no replica could help.")};
}

task<void> ShardRepairer::stop() {
  stopping_ = true;
  changed_.notify_all();
  co_await work_.join();
}

task<void> ShardRepairer::run() {
  while (!stopping_) {
    (void)co_await changed_.wait_until(shard_.shard.now_us() + look_interval_us);
    std::vector<PartitionKey> damaged;
    for (const auto& [key, partition] : shard_.partitions)
      if (partition->log().has_damage()) damaged.push_back(key);
    std::erase_if(attempts_,
                  [&](const auto& attempt) { return std::ranges::find(damaged, attempt.first) == damaged.end(); });
    for (const PartitionKey& key : damaged)
      if (!stopping_ && shard_.shard.now_us() >= attempts_[key].not_before_us) co_await repair(key);
  }
}

// --- one partition ---

task<void> ShardRepairer::repair(PartitionKey key) {
  const Partition* partition = shard_.find(key.topic_id, key.partition);
  ShardCleaner& cleaner = cleaner_.of(shard_);
  // A partition that is being moved or compacted comes later, one without other replicas never.
  if (partition == nullptr || sources(key).empty() || !cleaner.reserve(key)) co_return;
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  std::string problem;
  if (!log->is_offline()) {
    // What comes from the other replica may be less compacted than this one was.
    cleaner.forget_checkpoint(key);
    if (log->config().is_compacted)
      co_await runtime::call_on(shard_.replicas.first_shard().shard, [this] { return cleaner_.write_checkpoints(); });
    problem = co_await repair_from_any(key, log);
  }
  cleaner.end_repair(key, !log->has_damage());
  Attempt& attempt = attempts_[key];
  attempt.not_before_us = shard_.shard.now_us() + retry_interval_us;
  if (problem.empty() || stopping_) co_return;
  counters_.failed->add();
  if (std::exchange(attempt.problem, problem) != problem)
    log_warning("{}-{}: cannot repair damaged records yet, will try again: {}", log->topic(), log->partition(),
                problem);
}

std::vector<int32_t> ShardRepairer::sources(PartitionKey key) const {
  const metadata::Topic* topic = shard_.image->find_topic(key.topic_id);
  const metadata::Partition* described = topic == nullptr ? nullptr : topic->find(key.partition);
  if (described == nullptr) return {};
  std::vector<int32_t> brokers = described->isr;
  std::erase(brokers, shard_.replicas.config.node_id.value());
  if (const auto leader = std::ranges::find(brokers, described->leader); leader != brokers.end())
    std::iter_swap(brokers.begin(), leader);
  return brokers;
}

task<std::string> ShardRepairer::repair_from_any(PartitionKey key, std::shared_ptr<storage::Log> log) {
  std::string problems;
  for (const int32_t broker : sources(key)) {
    std::string problem;
    runtime::Scope scope;
    if (const auto source = co_await OtherReplica::connect(shard_, scope, broker)) {
      const auto outcome = co_await storage::repair_log(
          *log, {.read = [this, key, source](Offset from) { return fetch(key, *source, from); },
                 .should_stop = [this, key] { return stopping_ || cleaner_.of(shard_).must_stop(key); }});
      source->close();
      if (outcome)
        tell(*log, broker, *outcome);
      else
        problem = outcome.error().message;
    } else {
      problem = source.error().message;
    }
    co_await scope.join();
    if (problem.empty()) co_return std::string();
    problems += fmt::format("{}node {}: {}", problems.empty() ? "" : "; ", broker, problem);
  }
  co_return problems;
}

void ShardRepairer::tell(const storage::Log& log, int32_t source, const storage::RepairOutcome& outcome) {
  counters_.repaired->add(outcome.repaired.size());
  counters_.bytes->add(outcome.bytes_copied);
  for (const storage::QuarantinedRange& range : outcome.repaired)
    log_info("{}-{}: repaired offsets {} to {} with the records of node {}{}", log.topic(), log.partition(),
             range.first_offset, range.end_offset - 1, source,
             outcome.was_replaced ? ", from which all older records of this compacted log were copied" : "");
}

task<log_result<ReplicaRecords>> ShardRepairer::fetch(PartitionKey key, OtherReplica source, Offset from) {
  const auto found = shard_.partitions.find(key);
  if (found == shard_.partitions.end())
    co_return fail(storage::Error(ErrorCode::unknown_topic_or_partition, "the partition was deleted"));
  const std::shared_ptr<Partition> partition = found->second;
  MOLDAU_CO_TRY(const OtherReplica::Answer answer, co_await source.fetch(*partition, {.from = from}));
  const auto& data = answer.data();
  ReplicaRecords records{.batches = {}, .aborted = {}, .end = Offset(data.last_stable_offset)};
  records.batches.assign(data.records.bytes.begin(), data.records.bytes.end());
  if (data.aborted_transactions)
    for (const auto& aborted : *data.aborted_transactions)
      records.aborted.push_back({ProducerId(aborted.producer_id), Offset(aborted.first_offset)});
  co_return records;
}

}  // namespace moldau::replicas
