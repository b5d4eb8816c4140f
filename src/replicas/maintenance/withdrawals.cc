#include "replicas/maintenance/withdrawals.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "replicas/sleep.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

using runtime::task;

// An unwritable replica is still good to elect, so it leaves only where that helps: if the rest of the ISR can then
// commit records, or can take over the readers of a hung leader.
static bool makes_way(const metadata::Partition& partition, int32_t broker, bool is_hung, int32_t min_insync_replicas) {
  const auto others =
      std::ranges::count_if(partition.isr, [&](int32_t other) { return other != broker && !partition.is_lost(other); });
  if (partition.leader == metadata::no_leader || others == 0) return false;
  return (is_hung && partition.leader == broker) || others >= min_insync_replicas ||
         std::ranges::count(partition.isr, broker) == 0;
}

bool must_withdraw(const metadata::Partition& partition, int32_t broker, ReplicaCondition condition,
                   int32_t min_insync_replicas) {
  if (partition.replicas.size() == 1) return false;
  if ((condition.is_hung || condition.lacks_space) &&
      makes_way(partition, broker, condition.is_hung, min_insync_replicas))
    return true;
  const bool is_eligible_or_withdrawn = partition.is_eligible(broker) || partition.is_lost(broker);
  // A replica that has lost committed records must not lead, even if no other replica can. Only an unclean leader
  // election may accept that loss. Nor may it join the ISR before its seal says that it has caught up.
  if (condition.is_incomplete) return true;
  if (condition.has_lost_tail && (is_eligible_or_withdrawn || partition.may_be_elected(broker))) return true;
  // For other kinds of corruption, withdraw only if another replica can take over: a corrupt leader is better than no
  // leader.
  const bool has_successor = std::ranges::any_of(
      partition.leader == broker ? partition.isr : partition.replicas,
      [&](int32_t other) { return other != broker && partition.is_eligible(other) && !partition.is_lost(other); });
  return has_successor &&
         (condition.needs_truncation || (condition.has_quarantined_records && is_eligible_or_withdrawn));
}

namespace {

constexpr int64_t health_check_interval_ms = 1000;
constexpr int64_t stall_threshold_ms = 10'000;
constexpr int64_t max_work_delay_ms = 300'000;  // Kafka checks retention this often
constexpr size_t max_listed_problems = 10;      // per shard

std::string describe_corruption(const Partition& partition, const storage::Log& log,
                                const metadata::Partition& registration) {
  const std::string name = fmt::format("replica {}-{}", partition.topic(), partition.index());
  const std::vector<storage::QuarantinedRange> ranges = storage::LogIntegrity::quarantined_ranges(log);
  const std::string reason =
      log.corruption().is_corrupt() || ranges.empty()
          ? log.corruption_reason()
          : fmt::format("offsets {} to {} are quarantined", ranges.front().first_offset, ranges.front().end_offset - 1);
  if (registration.leader == metadata::no_leader)
    return fmt::format(
        "{} is corrupt ({}) and is waiting for a leader: start the brokers that host its other replicas, or accept the "
        "data loss with moldau cluster elect --unclean",
        name, reason);
  if ((partition.is_leader() && registration.isr.size() == 1) || partition.is_beyond_repair())
    return fmt::format(
        "{} is corrupt ({}), and no other in-sync replica has the records: start the brokers that host its other "
        "replicas, or see moldau log salvage",
        name, reason);
  return fmt::format("{} is corrupt ({}) and is being repaired from another replica", name, reason);
}

using Assignments = std::unordered_map<PartitionKey, Uuid, PartitionKeyHash>;  // to directories

// Counts all problems of a kind, and describes the first few.
struct Problems {
  size_t count = 0;
  std::vector<std::string> listed;

  void add(auto describe) {
    if (++count <= max_listed_problems) listed.push_back(describe());
  }
  void add_all(const Problems& other) {
    count += other.count;
    listed.insert(listed.end(), other.listed.begin(), other.listed.end());
  }
};

// One health check of a shard's replicas.
class HealthCheck {
 public:
  // `logged` has the assignments of the previous check, which the metadata may not show yet.
  HealthCheck(ReplicaShard& shard, const Assignments& logged)
      : shard_(shard), logged_(logged), self_(shard.replicas.config.node_id.value()) {
    for (const auto& [key, partition] : shard.awake_partitions)
      if (shard.dropping.empty() || !shard.dropping.contains(key)) check(key, *partition);
    for (Partition& partition : shard.unsettled_partitions)
      if (!shard.dropping.contains(partition.key())) check_sleeping(partition);
    for (const auto& [key, stall] : shard.fetch_stalls) check_stall(key, stall);
    for (const auto& [key, is_disk_full] : shard.unopened_logs) check_unopened(key);
  }

  Assignments assignments;
  Problems corruption_messages;
  Problems stall_messages;
  Problems leaderless_messages;  // unless another message gives the reason
  bool has_corruption = false;
  bool has_reinstated_replica = false;  // `assignments` brings a withdrawn replica back online

 private:
  [[nodiscard]] const metadata::Partition* find(PartitionKey key) const {
    const metadata::Topic* topic = shard_.image->find_topic(key.topic_id);
    const metadata::Partition* registration = topic == nullptr ? nullptr : topic->find(key.partition);
    return registration != nullptr && registration->has_replica(self_) ? registration : nullptr;
  }

  void check_stall(PartitionKey key, const FetchStall& stall) {
    if (shard_.shard.now_ms() - stall.since_ms < stall_threshold_ms) return;
    const Partition* partition = shard_.find(key.topic_id, key.partition);
    if (partition == nullptr || partition->is_offline() || partition->health()->is_hung() ||
        shard_.dropping.contains(key))
      return;
    stall_messages.add([&] {
      return fmt::format("replica {}-{} cannot catch up with node {}: {}", partition->topic(), partition->index(),
                         partition->leader_id(), stall.reason);
    });
  }

  void check_leader(const Partition& partition) {
    if (partition.is_offline() || partition.leader_id() != metadata::no_leader) return;
    leaderless_messages.add([&] {
      return fmt::format(
          "partition {}-{} has no leader, and this replica may lack records: start the brokers that host the others, "
          "repair their disks, or accept the data loss with moldau cluster elect --unclean",
          partition.topic(), partition.index());
    });
  }

  // A sleeping replica leaves a hung or full disk only once somebody has needed it.
  void check_sleeping(Partition& partition) {
    if (partition.is_offline()) return;
    if (partition.wake_failure() == Partition::WakeFailure::lasting) return check_unopened(partition.key());
    const ReplicaCondition condition{.is_hung = partition.health()->is_hung(), .lacks_space = partition.lacks_space()};
    const bool is_intact = !condition.is_hung && !condition.lacks_space;
    if (is_intact) check_leader(partition);
    if (is_intact && partition.has_directory()) return;
    const metadata::Partition* registration = find(partition.key());
    if (registration == nullptr || (registration->leader_epoch != partition.leader_epoch() && !condition.is_hung))
      return;
    reassign(partition, *registration, must_withdraw(*registration, self_, condition, partition.min_insync_replicas()));
  }

  void reassign(const Partition& partition, const metadata::Partition& registration, bool should_withdraw) {
    if (should_withdraw || !partition.has_directory() || registration.is_lost(self_))
      assign(partition.key(), registration,
             should_withdraw ? metadata::lost_directory
                             : shard_.replicas.directories->find(partition.health()->path())->id);
  }

  void stop_withholding(Partition& partition) {
    if (!partition.stop_withholding()) return;
    for (Subscriber* subscriber : shard_.replicas.subscribers()) subscriber->awaits_remote_history(shard_, partition);
  }

  void check(PartitionKey key, Partition& partition) {
    storage::Log& log = partition.log();
    const bool is_corrupt = log.corruption().is_corrupt() || log.has_corruption();
    const bool is_hung = log.health()->is_hung();
    const bool lacks_space = partition.lacks_space();
    const bool is_intact = !is_corrupt && !is_hung && !lacks_space && !log.corruption().has_lost_tail();
    has_corruption = has_corruption || is_corrupt;
    if (is_intact) check_leader(partition);
    if (!log.corruption().needs_repair()) stop_withholding(partition);
    if ((partition.has_directory() && is_intact) || log.is_offline()) return;
    const metadata::Partition* registration = find(key);
    if (registration == nullptr || (registration->leader_epoch != partition.leader_epoch() && !is_hung))
      return;  // a metadata update is still being applied
    if (registration->replicas.size() == 1) {
      shard_.replicas.directories->report_loss(log, partition.has_group_commit());
      storage::LogIntegrity::accept_data_loss(log);
    }
    if (log.corruption().is_corrupt() || log.has_corruption())
      corruption_messages.add([&] { return describe_corruption(partition, log, *registration); });
    else if (log.corruption().has_lost_tail() && registration->leader == metadata::no_leader)
      stall_messages.add([&] {
        return fmt::format(
            "replica {}-{} may have lost records in a power loss, and has no leader until it has been compared with "
            "the "
            "other replicas: {}, or accept the data loss with moldau cluster elect --unclean",
            partition.topic(), partition.index(),
            lacks_space ? "free up space on this disk for their records"
                        : "start the brokers that host them, repair their disks");
      });
    const bool should_withdraw =
        must_withdraw(*registration, self_,
                      {.is_incomplete = log.corruption().is_incomplete,
                       .has_lost_tail = log.corruption().has_lost_tail(),
                       .needs_truncation = log.corruption().needs_truncation(),
                       .has_quarantined_records = log.has_corruption() && !partition.is_beyond_repair(),
                       .is_hung = is_hung,
                       .lacks_space = lacks_space},
                      partition.min_insync_replicas());
    MOLDAU_ASSERT_MSG(should_withdraw || !registration->is_lost(self_) || !log.corruption().is_incomplete,
                      "only a complete replica may be reinstated");
    if (!should_withdraw) stop_withholding(partition);
    reassign(partition, *registration, should_withdraw);
  }

  void check_unopened(PartitionKey key) {
    const metadata::Partition* registration = find(key);
    if (registration == nullptr) return;
    corruption_messages.add([&] {
      return fmt::format(
          "replica {}-{} is offline, because its log cannot be opened: see the server log for how to fix it",
          shard_.image->find_topic(key.topic_id)->name, key.partition);
    });
    // If the replica is assigned to an offline directory, keep that assignment: it already prevents election, and it
    // records where the log is stored.
    const Uuid assigned = registration->directory_of(self_);
    const LogDir* directory = shard_.replicas.directories->find(assigned);
    const bool is_online = directory != nullptr ? !directory->is_offline() : assigned.is_reserved_directory();
    if (is_online && must_withdraw(*registration, self_, {.is_incomplete = true}))
      assign(key, *registration, metadata::lost_directory);
  }

  void assign(PartitionKey key, const metadata::Partition& registration, Uuid directory) {
    if (!shard_.image->metadata_version().has_directory_assignment() || registration.directory_of(self_) == directory)
      return;
    assignments.emplace(key, directory);
    has_reinstated_replica = has_reinstated_replica || registration.is_lost(self_);
    if (const auto logged = logged_.find(key); logged != logged_.end() && logged->second == directory) return;
    const std::string& topic = shard_.image->find_topic(key.topic_id)->name;
    if (directory == metadata::lost_directory)
      log_warning("{}-{}: withdrawing this replica from the ISR and from elections until it has recovered", topic,
                  key.partition);
    else if (registration.is_lost(self_))
      log_info("{}-{}: this replica may join the ISR again", topic, key.partition);
  }

  ReplicaShard& shard_;
  const Assignments& logged_;
  int32_t self_;
};

}  // namespace

struct Withdrawals::ShardState {
  explicit ShardState(ReplicaShard& owner)
      : shard(owner),
        corrupt_replicas(owner.metrics.gauge("moldau_damaged_replicas",
                                             "Replicas on this broker that are corrupt or cannot be opened.")),
        stalled_replicas(
            owner.metrics.gauge("moldau_stalled_replicas",
                                "Followers on this broker that have not been able to replicate for ten seconds.")) {}

  ReplicaShard& shard;
  Gauge& corrupt_replicas;
  Gauge& stalled_replicas;
  std::string logged_stall;
  Assignments logged_assignments;
  std::optional<int64_t> leaderless_since_ms;
  std::atomic<std::shared_ptr<const std::vector<std::string>>> problems;
  runtime::PeriodicWork work;
};

Withdrawals::Withdrawals(Replicas& replicas, DirectoryAssignments& assignments)
    : replicas_(replicas),
      assignments_(assignments),
      shards_(replicas.environment.shards(),
              [&](const runtime::Shard& shard) { return std::make_unique<ShardState>(replicas.shards.of(shard)); }) {}

Withdrawals::~Withdrawals() = default;

task<void> Withdrawals::check_replicas(ShardState& state) {
  HealthCheck health_check(state.shard, state.logged_assignments);
  state.logged_assignments = health_check.assignments;
  if (health_check.has_corruption) state.shard.corruption_found.notify_all();
  state.corrupt_replicas.set(static_cast<int64_t>(health_check.corruption_messages.count));
  state.stalled_replicas.set(static_cast<int64_t>(health_check.stall_messages.count));
  const std::string stall = health_check.stall_messages.count == 0 ? "" : health_check.stall_messages.listed.front();
  if (std::exchange(state.logged_stall, stall) != stall && !stall.empty()) log_error("{}", stall);

  Problems found = std::move(health_check.corruption_messages);
  found.add_all(health_check.stall_messages);
  const Problems& leaderless = health_check.leaderless_messages;
  const int64_t now_ms = state.shard.shard.now_ms();
  state.leaderless_since_ms =
      leaderless.count == 0 ? std::nullopt : std::optional(state.leaderless_since_ms.value_or(now_ms));
  if (now_ms - state.leaderless_since_ms.value_or(now_ms) >= stall_threshold_ms) found.add_all(leaderless);
  std::vector<std::string> problems = std::move(found.listed);
  if (const size_t count = found.count; count > max_listed_problems) {
    problems.resize(max_listed_problems);
    problems.push_back(
        fmt::format("{} more replicas are corrupt, cannot catch up or have no leader", count - max_listed_problems));
  }
  if (refuses_to_wake(state.shard))
    problems.emplace_back(
        "more partitions are in use at once than the memory limit allows, and the others must wait: give the node more "
        "memory (moldau.memory.limit.bytes), or add brokers");
  if (const int64_t behind_ms = now_ms - state.shard.work_behind_since_ms.value_or(now_ms);
      behind_ms >= max_work_delay_ms)
    problems.push_back(fmt::format(
        "work for sleeping partitions, such as retention and compaction, has been behind for {} minutes, because too "
        "many logs are open: give the node more memory (moldau.memory.limit.bytes), or add brokers",
        behind_ms / 60'000));
  state.problems.store(std::make_shared<const std::vector<std::string>>(std::move(problems)));

  if (health_check.assignments.empty()) co_return;
  // Write the seal before reinstating a replica. The replica may then become the last eligible replica, and after a
  // crash a stale seal that still marks it as corrupt would keep it from becoming leader.
  if (health_check.has_reinstated_replica)
    co_await runtime::call_on(replicas_.first_shard().shard, [this] { return replicas_.directories->seal(replicas_); });
  co_await runtime::call_on(replicas_.first_shard().shard, [this, &health_check] {
    for (const auto& [key, directory] : health_check.assignments) assignments_.enqueue(key, directory);
    return runtime::ready();
  });
}

task<bool> Withdrawals::report() {
  co_await shards_.on_all([this](ShardState& state) { return check_replicas(state); });
  while (assignments_.has_queued())
    if (!co_await assignments_.send()) co_return false;
  co_return true;
}

task<void> Withdrawals::start() {
  return shards_.on_all([this](ShardState& state) {
    state.work.every(health_check_interval_ms, [this, &state] { return check_replicas(state); });
  });
}

task<void> Withdrawals::stop() {
  return shards_.on_all([](ShardState& state) { return state.work.stop(); });
}

std::vector<std::string> Withdrawals::problems(const metadata::MetadataImage*) const {
  std::vector<std::string> all;
  for (const auto& state : shards_)
    if (const auto found = state->problems.load()) all.insert(all.end(), found->begin(), found->end());
  return all;
}

}  // namespace moldau::replicas
