#include "replicas/withdrawals.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"
#include "replicas/directory_set.h"
#include "replicas/partition.h"

namespace moldau::replicas {

using runtime::task;

bool must_withdraw(const metadata::Partition& partition, int32_t broker, ReplicaCondition condition) {
  if (partition.replicas.size() == 1 || MOLDAU_MUTANT("damaged-replica-stays-eligible")) return false;
  const bool counts = partition.is_eligible(broker) || partition.is_lost(broker);
  // Only an unclean election may accept the loss of committed records.
  if (condition.is_incomplete && counts) return true;
  // Otherwise a corrupt leader is better than no leader.
  const bool has_successor = std::ranges::any_of(
      partition.leader == broker ? partition.isr : partition.replicas,
      [&](int32_t other) { return other != broker && partition.is_eligible(other) && !partition.is_lost(other); });
  return has_successor && (condition.needs_truncation || (condition.has_quarantine && counts));
}

namespace {

constexpr int64_t review_interval_ms = 1000;
constexpr int64_t reported_stall_ms = 10'000;
constexpr size_t max_named_problems = 10;  // per shard

std::string describe_damage(const Partition& partition, const storage::Log& log, const metadata::Partition& described) {
  const std::string name = fmt::format("replica {}-{}", partition.topic(), partition.index());
  const std::vector<storage::QuarantinedRange> ranges = log.quarantined();
  const std::string reason =
      log.damage().is_any() || ranges.empty()
          ? log.damage_reason()
          : fmt::format("offsets {} to {} are quarantined", ranges.front().first_offset, ranges.front().end_offset - 1);
  if (described.leader == metadata::no_leader)
    return fmt::format(
        "{} is corrupt ({}) and is waiting for a leader: start the brokers that host its other replicas, or accept the "
        "data loss with moldau cluster elect --unclean",
        name, reason);
  if ((partition.is_leader() && described.isr.size() == 1) || partition.is_beyond_repair())
    return fmt::format(
        "{} is corrupt ({}), and no other in-sync replica has the records: start the brokers that host its other "
        "replicas, or see moldau log salvage",
        name, reason);
  return fmt::format("{} is corrupt ({}) and is being repaired from another replica", name, reason);
}

// One health check of a shard's replicas.
class Review {
 public:
  explicit Review(ReplicaShard& shard) : shard_(shard), self_(shard.replicas.config.node_id.value()) {
    for (const auto& [key, partition] : shard.partitions) look_at(key, *partition);
    for (const auto& [key, is_disk_full] : shard.unopened) look_at_unopened(key);
  }

  std::vector<std::pair<PartitionKey, Uuid>> assignments;
  std::vector<std::string> damaged;
  std::vector<std::string> stalled;
  bool has_damage = false;
  bool has_returning = false;  // some assignment reinstates a withdrawn replica

 private:
  [[nodiscard]] const metadata::Partition* find(PartitionKey key) const {
    const metadata::Topic* topic = shard_.image->find_topic(key.topic_id);
    const metadata::Partition* described = topic == nullptr ? nullptr : topic->find(key.partition);
    return described != nullptr && described->has_replica(self_) ? described : nullptr;
  }

  void look_at(PartitionKey key, Partition& partition) {
    storage::Log& log = partition.log();
    if (const auto& stall = partition.stall(); stall && shard_.shard.now_ms() - stall->since_ms >= reported_stall_ms)
      stalled.push_back(fmt::format("replica {}-{} cannot catch up with node {}: {}", partition.topic(),
                                    partition.index(), partition.leader_id(), stall->reason));
    const bool is_damaged = log.damage().is_any() || log.has_damage();
    has_damage = has_damage || is_damaged;
    if ((partition.has_directory() && !is_damaged) || log.is_offline()) return;
    const metadata::Partition* described = find(key);
    if (described == nullptr || described->leader_epoch != partition.leader_epoch()) return;  // update in progress
    if (described->replicas.size() == 1) log.accept_damage();
    if (log.damage().is_any() || log.has_damage()) damaged.push_back(describe_damage(partition, log, *described));
    const bool withdraws = must_withdraw(*described, self_,
                                         {.is_incomplete = log.damage().is_incomplete,
                                          .needs_truncation = log.damage().needs_truncation(),
                                          .has_quarantine = log.has_damage() && !partition.is_beyond_repair()});
    MOLDAU_ASSERT_MSG(withdraws || !described->is_lost(self_) || !log.damage().is_incomplete,
                      "only a complete replica may be reinstated");
    if (withdraws || !partition.has_directory())
      assign(key, *described,
             withdraws ? metadata::lost_directory : shard_.replicas.directories->find(log.log_dir())->id);
  }

  void look_at_unopened(PartitionKey key) {
    const metadata::Partition* described = find(key);
    if (described == nullptr) return;
    damaged.push_back(
        fmt::format("replica {}-{} is offline, because its log cannot be opened: see the server log for how to fix it",
                    shard_.image->find_topic(key.topic_id)->name, key.partition));
    // Keep an assignment to an offline directory: it already prevents election, and it records where the log is.
    const Uuid assigned = described->directory_of(self_);
    const LogDir* directory = shard_.replicas.directories->find(assigned);
    const bool is_online = directory != nullptr ? !directory->is_offline() : assigned.is_reserved_directory();
    if (is_online && must_withdraw(*described, self_, {.is_incomplete = true}))
      assign(key, *described, metadata::lost_directory);
  }

  void assign(PartitionKey key, const metadata::Partition& described, Uuid directory) {
    if (!shard_.image->metadata_version().has_directory_assignment() || described.directory_of(self_) == directory)
      return;
    assignments.emplace_back(key, directory);
    const std::string& topic = shard_.image->find_topic(key.topic_id)->name;
    if (directory == metadata::lost_directory) {
      log_warning("{}-{}: withdrawing this replica from the ISR and from elections until it is repaired", topic,
                  key.partition);
    } else if (described.is_lost(self_)) {
      log_info("{}-{}: this replica may join the ISR again", topic, key.partition);
      has_returning = true;
    }
  }

  ReplicaShard& shard_;
  int32_t self_;
};

}  // namespace

struct Withdrawals::OfShard {
  explicit OfShard(ReplicaShard& of)
      : shard(of),
        damaged(of.metrics.gauge("moldau_damaged_replicas",
                                 "Replicas on this broker that are corrupt or cannot be opened.")),
        stalled(of.metrics.gauge("moldau_stalled_replicas",
                                 "Followers on this broker that have not been able to replicate for ten seconds.")) {}

  ReplicaShard& shard;
  Gauge& damaged;
  Gauge& stalled;
  std::string logged_stall;
  std::atomic<std::shared_ptr<const std::vector<std::string>>> problems;
  runtime::PeriodicWork work;
};

Withdrawals::Withdrawals(Replicas& replicas, DirectoryAssignments& assignments)
    : replicas_(replicas),
      assignments_(assignments),
      shards_(replicas.environment.shards(),
              [&](const runtime::Shard& shard) { return std::make_unique<OfShard>(replicas.shards.of(shard)); }) {}

Withdrawals::~Withdrawals() = default;

task<void> Withdrawals::review(OfShard& own) {
  Review found(own.shard);
  if (found.has_damage) own.shard.damage_found.notify_all();
  own.damaged.set(static_cast<int64_t>(found.damaged.size()));
  own.stalled.set(static_cast<int64_t>(found.stalled.size()));
  const std::string stall = found.stalled.empty() ? "" : found.stalled.front();
  if (std::exchange(own.logged_stall, stall) != stall && !stall.empty()) log_error("{}", stall);

  std::vector<std::string> problems = std::move(found.damaged);
  problems.insert(problems.end(), found.stalled.begin(), found.stalled.end());
  if (const size_t count = problems.size(); count > max_named_problems) {
    problems.resize(max_named_problems);
    problems.push_back(fmt::format("{} more replicas are corrupt or cannot catch up", count - max_named_problems));
  }
  own.problems.store(std::make_shared<const std::vector<std::string>>(std::move(problems)));

  if (found.assignments.empty()) co_return;
  // Write the seal first. A reinstated replica may become the last eligible one, and after a crash a stale seal would
  // keep it from becoming leader.
  if (found.has_returning && !MOLDAU_MUTANT("replica-returns-before-its-seal"))
    co_await runtime::call_on(replicas_.first_shard().shard, [this] { return replicas_.directories->seal(replicas_); });
  co_await runtime::call_on(replicas_.first_shard().shard, [this, &found] {
    for (const auto& [key, directory] : found.assignments) assignments_.note(key, directory);
    return runtime::ready();
  });
}

task<bool> Withdrawals::report() {
  co_await shards_.on_all([this](OfShard& own) { return review(own); });
  while (assignments_.has_queued())
    if (!co_await assignments_.send()) co_return false;
  co_return true;
}

task<void> Withdrawals::start() {
  return shards_.on_all(
      [this](OfShard& own) { own.work.every(review_interval_ms, [this, &own] { return review(own); }); });
}

task<void> Withdrawals::stop() {
  return shards_.on_all([](OfShard& own) { return own.work.stop(); });
}

std::vector<std::string> Withdrawals::problems() const {
  std::vector<std::string> all;
  for (const auto& own : shards_)
    if (const auto found = own->problems.load()) all.insert(all.end(), found->begin(), found->end());
  return all;
}

}  // namespace moldau::replicas
