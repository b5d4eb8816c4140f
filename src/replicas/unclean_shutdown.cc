#include "replicas/unclean_shutdown.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "base/log.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/legacy_batch.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/peer_replica.h"
#include "replicas/remote_tier.h"
#include "replicas/replication/follower_replica.h"
#include "replicas/sleep.h"
#include "runtime/periodic_work.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_tiering.h"
#include "storage/log/restored_batches.h"
#include "storage/segment/segment_verification.h"
#include "storage/state_file.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::Log;
using storage::log_result;

namespace {

constexpr StateKey durable_incarnations_key{"durable.incarnations", ".moldau_kept"};
constexpr int64_t eligible_replica_timeout_us = 10'000'000;
constexpr int64_t any_replica_timeout_us = 30'000'000;
constexpr int64_t retry_interval_ms = 200;
constexpr int64_t background_interval_ms = 1000;

// A partition that has never had a record needs no directory.
bool has_its_log(const DirectorySet& directories, const metadata::Topic& topic, int32_t partition,
                 int64_t previous_epoch) {
  const std::string name = storage::partition_directory_name(topic.name, partition);
  return std::ranges::any_of(directories.directories(),
                             [&](const auto& directory) { return directory->is_unopened(name); }) ||
         (!directories.any_offline() && directories.are_seals_complete(previous_epoch) &&
          !directories.has_seal_entry(topic.name, partition, topic.id));
}

// Whether every partition that this broker is eligible to lead has moldau.durable.acks and a local log.
bool are_logs_durable_and_present(const Replicas& replicas, const metadata::MetadataImage& image) {
  const int32_t id = replicas.config.node_id.value();
  const metadata::TopicConfig defaults = metadata::topic_defaults(replicas.effective_config(image));
  for (const auto& [topic_id, topic] : image.topics_by_id) {
    const metadata::TopicConfig config =
        metadata::topic_config(defaults, image.config_of(metadata::ResourceType::topic, topic->name));
    for (const metadata::Partition& partition : topic->partitions) {
      if (!partition.is_eligible(id)) continue;
      if (config.durable_acks &&
          has_its_log(*replicas.directories, *topic, partition.index, image.find_broker(id)->epoch))
        continue;
      log_warning("this broker may have lost records in a power loss: {}-{} {}", topic->name, partition.index,
                  config.durable_acks ? "has no local log" : "does not have moldau.durable.acks=true");
      return false;
    }
  }
  return true;
}

// Compares one log with those of other replicas.
class LogComparison : public std::enable_shared_from_this<LogComparison> {
 public:
  LogComparison(ReplicaShard& shard, std::shared_ptr<Partition> partition)
      : shard_(&shard), partition_(std::move(partition)), log_(partition_->shared_log()) {}

  [[nodiscard]] bool is_candidate() const {
    return registration() != nullptr && registration()->may_be_elected(self());
  }
  [[nodiscard]] bool is_leaderless() const {
    return registration() != nullptr && registration()->leader == metadata::no_leader;
  }
  [[nodiscard]] bool has_lost_tail() const { return is_hosted() && partition_->log().corruption().has_lost_tail(); }
  void expect_lost_tail() const { storage::LogIntegrity::expect_lost_tail(*log_); }

  // The brokers whose logs remain to be compared: the leader, or all other replicas if there is no leader. Empty if
  // this broker cannot be elected, unless it has a lost tail: an operator may still elect it.
  [[nodiscard]] std::vector<int32_t> brokers_to_query() const {
    const metadata::Partition* state = registration();
    if (state == nullptr || log_->is_offline()) return {};
    if (has_lost_tail() ? !is_leaderless() : is_complete_ || !is_candidate()) return {};
    std::vector<int32_t> brokers = is_leaderless() ? state->replicas : std::vector{state->leader};
    std::erase_if(brokers, [this](int32_t broker) { return broker == self() || compared_brokers_.contains(broker); });
    return brokers;
  }

  // Ends the search for a lost tail once every replica has been asked. After the timeout, it does without one that is
  // not eligible, if that cannot be read or no records are known to be missing.
  void settle_lost_tail(int64_t waited_us) {
    if (std::exchange(compared_epoch_, partition_->leader_epoch()) != partition_->leader_epoch())
      compared_brokers_ = refusing_brokers_ = {};
    if (!has_lost_tail() || !is_leaderless() || log_->is_offline()) return;
    storage::Log& log = partition_->log();
    const auto may_have_more = [&](int32_t broker) {
      return waited_us < any_replica_timeout_us || registration()->is_eligible(broker) ||
             (log.log_end_offset() < log.corruption().lost_tail_end && !refusing_brokers_.contains(broker));
    };
    const std::vector<int32_t> unheard = brokers_to_query();
    if (std::ranges::any_of(unheard, may_have_more)) return;
    if (!unheard.empty())
      log_warning("{}-{}: cannot compare the log with nodes {} after a power loss; continuing at offset {}",
                  partition_->topic(), partition_->index(), unheard, log.log_end_offset());
    // The others may have lost their journals too, unless one is still fit to lead.
    const auto is_fit_to_lead = std::bind_front(&LogComparison::is_electable, this);
    const bool may_lack_records = log.log_end_offset() < log.corruption().lost_tail_end ||
                                  (is_candidate() && std::ranges::none_of(compared_brokers_, is_fit_to_lead));
    if (may_lack_records && !log.corruption().is_corrupt())
      shard_->replicas.directories->report_loss(log, partition_->has_group_commit());
    storage::LogIntegrity::accept_lost_tail(log);
  }

  [[nodiscard]] bool should_keep_waiting(int64_t waited_us) const {
    // The store may be readable only once this broker is unfenced.
    if (has_lost_tail())
      return is_leaderless() && waited_us < any_replica_timeout_us && !log_->is_offline() &&
             !partition_->lacks_space() && prefix_loads_.empty();
    const auto is_eligible = std::bind_front(&LogComparison::is_electable, this);
    if (std::ranges::none_of(brokers_to_query(), is_eligible) || registration()->is_lost(self())) return false;
    if (waited_us < (compared_brokers_.empty() ? any_replica_timeout_us : eligible_replica_timeout_us)) return true;
    if (!log_->corruption().is_corrupt())
      log_warning(
          "{}-{}: no other eligible replica responded after an unclean shutdown; continuing with the local log, which "
          "ends at offset {}",
          partition_->topic(), partition_->index(), log_->log_end_offset());
    return false;
  }

  // Returns false if the connection failed.
  task<bool> compare_unless_hung(int32_t broker, PeerReplica peer) {
    co_return (
        co_await unless_hung(shard_->held_up_work, partition_->log().health(), compare_with(broker, std::move(peer))))
        .value_or(true);
  }

 private:
  task<bool> compare_with(int32_t broker, PeerReplica peer) {
    const auto keep_alive = shared_from_this();
    const runtime::Mutex::Guard lock = co_await partition_->lock_appends();  // keeps a move from swapping the log
    log_ = partition_->shared_log();
    const Offset before = log_->log_end_offset();
    const log_result<> outcome = co_await fetch_missing_records(broker, peer);
    if (log_->log_end_offset() != before)
      log_info(
          "{}-{}: the log ended at offset {} after an unclean shutdown, and now ends at offset {}, matching node {}",
          partition_->topic(), partition_->index(), before, log_->log_end_offset(), broker);
    if (!outcome) partition_->on_append_error(outcome.error());
    if (!outcome) co_return outcome.error().code != ErrorCode::network_exception;
    compared_brokers_.insert(broker);
    is_complete_ = registration() == nullptr || is_electable(broker);
    co_return true;
  }

  [[nodiscard]] int32_t self() const { return shard_->replicas.config.node_id.value(); }

  [[nodiscard]] bool is_electable(int32_t broker) const {
    return registration()->is_eligible(broker) && !registration()->is_lost(broker);
  }

  [[nodiscard]] bool is_hosted() const {
    return shard_->find(partition_->topic_id(), partition_->index()) == partition_.get();
  }

  // Apache Kafka serves no partition without a leader, and a failed or corrupt log cannot be read.
  [[nodiscard]] static bool is_refusal(ErrorCode error) {
    return error == ErrorCode::not_leader_or_follower || error == ErrorCode::kafka_storage_error ||
           error == ErrorCode::corrupt_message;
  }

  // If there is a leader, the replica fetcher deals with that.
  [[nodiscard]] bool is_remote(const storage::Error& error) const {
    return error.code == ErrorCode::offset_moved_to_tiered_storage && partition_->leader_id() == metadata::no_leader &&
           is_hosted();
  }

  [[nodiscard]] const metadata::Partition* registration() const {
    const metadata::Topic* topic = shard_->image->find_topic(partition_->topic_id());
    return topic == nullptr ? nullptr : topic->find(partition_->index());
  }

  [[nodiscard]] LeaderEpoch last_epoch() const {
    if (log_->log_end_offset() == log_->log_start_offset()) return no_leader_epoch;
    return log_->leader_epochs().epoch_of(log_->log_end_offset() - 1).value_or(no_leader_epoch);
  }

  // Fetches missing records if the peer's log is more up to date: its last record has a higher epoch, or the epochs are
  // equal and its log is longer (Raft paper, section 5.4.1).
  task<log_result<>> fetch_missing_records(int32_t broker, PeerReplica peer) {
    for (bool has_appended = false;;) {
      const Offset end = log_->log_end_offset();
      const auto response = co_await peer.fetch(*partition_, {end, true, last_epoch()});
      if (!response && response.error().code == ErrorCode::offset_out_of_range)
        co_return log_result<>{};  // the local log is more up to date
      if (!response && is_remote(response.error())) {
        MOLDAU_CO_TRY(const storage::RemotePrefix prefix, co_await remote_prefix_of(broker));
        if (prefix.end <= end) co_return fail(response.error());
        const LeaderEpoch epoch(partition_->leader_epoch());
        const runtime::Mutex::Guard truncation_lock = co_await partition_->begin_truncation();
        MOLDAU_CO_CHECK(co_await storage::LogTiering::start_after(*log_, prefix, epoch));
        has_appended = true;
        continue;
      }
      if (!response && is_refusal(response.error().code)) refusing_brokers_.insert(broker);
      if (!response) co_return fail(response.error());
      if (partition_->leader_id() != metadata::no_leader || !is_hosted())
        co_return log_result<>{};  // there is a leader, so the replica fetcher takes over
      const auto& data = response->data();
      const LeaderEpoch epoch(partition_->leader_epoch());
      if (data.diverging_epoch.epoch >= 0) {
        const EpochEnd diverging{LeaderEpoch(data.diverging_epoch.epoch), Offset(data.diverging_epoch.end_offset)};
        const Offset to = replication::truncation_offset(diverging, {.start = log_->log_start_offset(),
                                                                     .end = end,
                                                                     .high_watermark = log_->high_watermark(),
                                                                     .epochs = log_->leader_epochs()});
        MOLDAU_CO_TRY(const LeaderEpoch peer_epoch, co_await fetch_latest_epoch(broker, peer, to));
        if (peer_epoch <= last_epoch() || to < log_->high_watermark()) co_return log_result<>{};
        const runtime::Mutex::Guard truncation_lock = co_await partition_->begin_truncation();
        MOLDAU_CO_CHECK(co_await log_->truncate_to(to, epoch));
        continue;
      }
      const ByteView records = data.records.bytes;
      if (records.size() < protocol::batch_up_to_magic_bytes && !has_appended) co_return log_result<>{};
      if (records.size() < protocol::batch_up_to_magic_bytes) break;
      has_appended = true;
      if (Offset(data.log_start_offset) > end) {
        const runtime::Mutex::Guard truncation_lock = co_await partition_->begin_truncation();
        MOLDAU_CO_CHECK(co_await log_->truncate_fully_and_start_at(Offset(data.log_start_offset), epoch));
      }
      // Compaction on the other replica may have removed a tombstone for a key that is still in this log. So the log is
      // replicated again later. It still takes the records, or an election of this replica would discard them.
      if (log_->config().is_compacted && has_offset_gaps(records, end))
        log_->record_corruption({.truncation_offset = Offset(0)},
                                "another replica has compacted records that this one lacks");
      MOLDAU_CO_CHECK(co_await storage::append_restored_batches(*log_, records, epoch));
      if (log_->log_end_offset() <= end) co_return fail(storage::Error(ErrorCode::unknown_server_error, "no progress"));
    }
    co_return co_await log_->flush();
  }

  // The leader epoch of the other replica's last record, if that record is at or after `from`.
  task<log_result<LeaderEpoch>> fetch_latest_epoch(int32_t broker, PeerReplica peer, Offset from) {
    LeaderEpoch peer_epoch = no_leader_epoch;
    while (true) {
      const auto response = co_await peer.fetch(*partition_, {from, true});
      if (!response && is_remote(response.error())) {
        MOLDAU_CO_TRY(const storage::RemotePrefix prefix, co_await remote_prefix_of(broker));
        peer_epoch = prefix.epochs.epoch_of(prefix.end - 1).value_or(peer_epoch);
        from = prefix.end;
        continue;
      }
      if (!response) co_return fail(response.error());
      const Offset before = from;
      protocol::BatchCursor cursor(response->data().records.bytes);
      for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
        const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
        peer_epoch = std::max(peer_epoch, header.leader_epoch);
        from = header.next_offset();
      }
      if (from == before) co_return peer_epoch;
    }
  }

  // The state of the other replica where its local log begins. Fails until that has been loaded in the background, so
  // that the store does not delay the other logs.
  task<log_result<storage::RemotePrefix>> remote_prefix_of(int32_t broker) {
    const std::pair key(partition_->leader_epoch(), broker);
    if (const auto load = prefix_loads_.find(key); load == prefix_loads_.end())
      prefix_loads_.emplace(key, co_await partition_->remote_tier().load_prefix(*partition_, broker));
    else if (load->second->has_value())
      co_return std::move(**prefix_loads_.extract(load).mapped());
    co_return fail(storage::Error(ErrorCode::offset_moved_to_tiered_storage, "the store has not responded yet"));
  }

  ReplicaShard* shard_;
  std::shared_ptr<Partition> partition_;
  std::shared_ptr<Log> log_;
  int32_t compared_epoch_ = partition_->leader_epoch();  // the leader epoch in which the next two were collected
  std::set<int32_t> compared_brokers_;
  std::set<int32_t> refusing_brokers_;
  std::map<std::pair<int32_t, int32_t>, RemoteTier::PendingPrefix> prefix_loads_;  // by leader epoch and broker
  bool is_complete_ = false;  // the log has been compared with an eligible replica
};

using ComparisonPtr = std::shared_ptr<LogComparison>;

// Compares the pending logs with the replicas on `broker`, over a single connection.
task<void> compare_with_broker(ReplicaShard& shard, int32_t broker, std::vector<ComparisonPtr>& pending) {
  runtime::Scope scope;
  const auto peer = co_await PeerReplica::connect(shard, scope, broker);
  if (peer) {
    for (const ComparisonPtr& comparison : pending) {
      if (std::ranges::count(comparison->brokers_to_query(), broker) == 0) continue;
      const bool can_continue = co_await comparison->compare_unless_hung(broker, *peer);
      if (!can_continue) break;
    }
    peer->close();
  }
  co_await scope.join();
}

task<void> compare_once(ReplicaShard& shard, std::vector<ComparisonPtr>& pending, int64_t start_us) {
  std::set<int32_t> brokers;
  for (const ComparisonPtr& comparison : pending)
    for (const int32_t broker : comparison->brokers_to_query()) brokers.insert(broker);
  for (const int32_t broker : brokers) co_await compare_with_broker(shard, broker, pending);
  for (const ComparisonPtr& comparison : pending) comparison->settle_lost_tail(shard.shard.now_us() - start_us);
}

}  // namespace

struct UncleanShutdown::ShardState {
  ReplicaShard& shard;
  int64_t start_us = 0;
  std::vector<ComparisonPtr> pending;         // compared before the broker is unfenced
  std::vector<ComparisonPtr> with_lost_tail;  // compared afterwards
  runtime::PeriodicWork work;

  // Without complete seals, a replica may have no directory because it has lost it.
  task<void> wake_candidates() {
    std::vector<std::shared_ptr<Partition>> candidates;
    co_await shard.visit_partitions(shard.image,
                                    [&](const auto&, const metadata::Partition& state, Partition& partition) {
                                      if (partition.is_asleep() && state.replicas.size() > 1 &&
                                          state.may_be_elected(shard.replicas.config.node_id.value()))
                                        candidates.push_back(partition.shared_from_this());
                                    });
    for (std::shared_ptr<Partition>& partition : candidates) (void)co_await wake(shard, std::move(partition));
  }

  // Returns whether a log was newly marked as having a lost tail.
  bool collect(bool are_unverified, bool may_have_lost_records) {
    start_us = shard.shard.now_us();
    bool has_marked = false;
    for (const auto& [key, partition] : shard.awake_partitions) {
      const auto comparison = std::make_shared<LogComparison>(shard, partition);
      if (may_have_lost_records && comparison->is_candidate() && comparison->is_leaderless()) {
        comparison->expect_lost_tail();
        has_marked = true;
      }
      if (comparison->is_candidate() && (are_unverified || comparison->has_lost_tail()))
        pending.push_back(comparison);
      else if (comparison->has_lost_tail())
        with_lost_tail.push_back(comparison);
    }
    return has_marked;
  }

  task<void> compare_pending() {
    while (!shard.replicas.is_stopping) {
      co_await compare_once(shard, pending, start_us);
      std::erase_if(pending, [this](const ComparisonPtr& comparison) {
        if (comparison->should_keep_waiting(shard.shard.now_us() - start_us)) return false;
        if (comparison->has_lost_tail()) with_lost_tail.push_back(comparison);
        return true;
      });
      if (pending.empty()) break;
      co_await runtime::sleep_ms(retry_interval_ms);
    }
  }

  task<void> compare_lost_tails() {
    std::erase_if(with_lost_tail, [](const ComparisonPtr& comparison) { return !comparison->has_lost_tail(); });
    return compare_once(shard, with_lost_tail, start_us);
  }
};

// --- public interface ---

UncleanShutdown::UncleanShutdown(Replicas& replicas)
    : replicas_(replicas), shards_(replicas.environment.shards(), [&](const runtime::Shard& shard) {
        return std::make_unique<ShardState>(replicas.shards.of(shard));
      }) {}

UncleanShutdown::~UncleanShutdown() = default;

task<bool> UncleanShutdown::has_all_acknowledged_records(const metadata::MetadataImage& image, Uuid incarnation) {
  const metadata::Broker* self = image.find_broker(replicas_.config.node_id.value());
  const bool was_process_crash = self != nullptr && replicas_.directories->was_process_crash(self->epoch);
  has_all_records_ = was_process_crash;
  if (!metadata::topic_defaults(replicas_.effective_config(image)).durable_acks) co_return has_all_records_;
  const bool has_markers = self != nullptr && co_await read_markers(self->incarnation_id);
  const bool has_all_records = has_markers && are_logs_durable_and_present(replicas_, image);
  // Keep the previous incarnation id: if this process exits before it registers, the metadata still has that id.
  const std::string last = has_all_records ? self->incarnation_id.to_string() + " " : "";
  co_await write_markers(last + incarnation.to_string());
  has_all_records_ = has_all_records || was_process_crash;
  co_return has_all_records_;
}

task<void> UncleanShutdown::compare_logs(bool are_unverified) {
  const bool may_have_lost_records =
      are_unverified && !has_all_records_ && replicas_.directories->previous_broker_epoch() < 0;
  if (are_unverified && !replicas_.directories->are_seals_complete())
    co_await shards_.on_all([](ShardState& state) { return state.wake_candidates(); });
  const auto has_marked = co_await shards_.on_all(
      [&](ShardState& state) { return int{state.collect(are_unverified, may_have_lost_records)}; });
  // After a crash during the wait, only the seal would tell that there was a power loss before.
  if (std::ranges::count(has_marked, 1) > 0) co_await replicas_.directories->seal(replicas_);
  co_await shards_.on_all([](ShardState& state) { return state.compare_pending(); });
}

task<void> UncleanShutdown::start() {
  return shards_.on_all([](ShardState& state) {
    if (!state.with_lost_tail.empty())
      state.work.every(background_interval_ms, [&state] { return state.compare_lost_tails(); });
  });
}

task<void> UncleanShutdown::stop() {
  return shards_.on_all([](ShardState& state) -> task<void> {
    co_await state.work.stop();
    state.pending.clear();
    state.with_lost_tail.clear();
  });
}

task<bool> UncleanShutdown::read_markers(Uuid last_incarnation) {
  for (const auto& directory : replicas_.directories->directories()) {
    const auto marker = co_await replicas_.directories->startup_step(
        directory->path(),
        storage::read_state(replicas_.environment.files(), directory->path(), durable_incarnations_key));
    if (!marker || !*marker || !(*marker)->value_or("").contains(last_incarnation.to_string())) co_return false;
  }
  co_return true;
}

task<void> UncleanShutdown::write_markers(std::string incarnations) {
  for (const auto& directory : replicas_.directories->directories()) {
    const auto written = co_await replicas_.directories->startup_step(
        directory->path(),
        storage::write_state(replicas_.environment.files(), directory->path(), durable_incarnations_key, incarnations));
    if (written && !*written)
      log_warning("after a power loss, the controller will not trust the records in {}: {}", directory->path(),
                  written->error().message());
  }
}

}  // namespace moldau::replicas
