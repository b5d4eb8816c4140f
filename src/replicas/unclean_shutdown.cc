#include "replicas/unclean_shutdown.h"

#include <algorithm>
#include <set>

#include "base/log.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/legacy_batch.h"
#include "replicas/directories/directory_set.h"
#include "replicas/peer_replica.h"
#include "replicas/replication/follower_replica.h"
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

bool has_log_directory(const Replicas& replicas, const metadata::Topic& topic, int32_t partition) {
  const std::string name = storage::partition_directory_name(topic.name, partition);
  return std::ranges::any_of(replicas.directories->directories(),
                             [&](const auto& directory) { return directory->load_states.contains(name); });
}

// Whether every partition that this broker is eligible to lead has moldau.durable.acks and a local log.
bool are_logs_durable_and_present(const Replicas& replicas, const metadata::MetadataImage& image) {
  const int32_t id = replicas.config.node_id.value();
  const metadata::TopicConfig defaults = metadata::topic_defaults(replicas.effective_config(image));
  for (const auto& [name, topic] : image.topics_by_name) {
    const metadata::TopicConfig config =
        metadata::topic_config(defaults, image.find_configs(metadata::ResourceType::topic, topic->name));
    for (const metadata::Partition& partition : topic->partitions) {
      if (!partition.is_eligible(id)) continue;
      if (config.durable_acks && has_log_directory(replicas, *topic, partition.index)) continue;
      log_warning("this broker may have lost records in a power loss: {}-{} {}", topic->name, partition.index,
                  config.durable_acks ? "has no local log" : "does not have moldau.durable.acks=true");
      return false;
    }
  }
  return true;
}

// Compares one log with those of other replicas.
class LogComparison {
 public:
  LogComparison(ReplicaShard& shard, std::shared_ptr<Partition> partition)
      : shard_(&shard), partition_(std::move(partition)), log_(partition_->shared_log()) {}

  // The brokers whose logs remain to be compared: the leader, or all other replicas if there is no leader. Empty if
  // this broker cannot be elected.
  [[nodiscard]] std::vector<int32_t> brokers_to_query() const {
    const metadata::Partition* state = registration();
    if (state == nullptr || is_complete_ || log_->is_offline()) return {};
    if (!state->is_eligible(self()) && state->last_known_elr != std::vector{self()}) return {};
    std::vector<int32_t> brokers = state->leader == metadata::no_leader ? state->replicas : std::vector{state->leader};
    std::erase_if(brokers, [this](int32_t broker) { return broker == self() || compared_brokers_.contains(broker); });
    return brokers;
  }

  [[nodiscard]] bool should_keep_waiting(int64_t waited_us) const {
    const auto is_eligible = [this](int32_t broker) {
      return registration()->is_eligible(broker) && !registration()->is_lost(broker);
    };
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
  task<bool> compare_with(int32_t broker, PeerReplica peer) {
    const Offset before = log_->log_end_offset();
    const log_result<> outcome = co_await fetch_missing_records(peer);
    if (log_->log_end_offset() != before)
      log_info(
          "{}-{}: the log ended at offset {} after an unclean shutdown, and now ends at offset {}, matching node {}",
          partition_->topic(), partition_->index(), before, log_->log_end_offset(), broker);
    if (!outcome) co_return outcome.error().code != ErrorCode::network_exception;
    compared_brokers_.insert(broker);
    const metadata::Partition* state = registration();
    is_complete_ = state == nullptr || (state->is_eligible(broker) && !state->is_lost(broker));
    co_return true;
  }

 private:
  [[nodiscard]] int32_t self() const { return shard_->replicas.config.node_id.value(); }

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
  task<log_result<>> fetch_missing_records(PeerReplica peer) {
    for (bool has_appended = false;;) {
      const Offset end = log_->log_end_offset();
      const auto response = co_await peer.fetch(*partition_, {end, true, last_epoch()});
      if (!response && response.error().code == ErrorCode::offset_out_of_range)
        co_return log_result<>{};  // the local log is more up to date
      if (!response) co_return fail(response.error());
      if (partition_->leader_id() != metadata::no_leader)
        co_return log_result<>{};  // there is a leader, so the replica fetcher takes over
      const auto& data = response->data();
      const LeaderEpoch epoch(partition_->leader_epoch());
      if (data.diverging_epoch.epoch >= 0) {
        const EpochEnd diverging{LeaderEpoch(data.diverging_epoch.epoch), Offset(data.diverging_epoch.end_offset)};
        const Offset to = replication::truncation_offset(diverging, {.start = log_->log_start_offset(),
                                                                     .end = end,
                                                                     .high_watermark = log_->high_watermark(),
                                                                     .epochs = log_->leader_epochs()});
        MOLDAU_CO_TRY(const LeaderEpoch peer_epoch, co_await fetch_latest_epoch(peer, to));
        if (peer_epoch <= last_epoch() || to < log_->high_watermark()) co_return log_result<>{};
        MOLDAU_CO_CHECK(co_await log_->truncate_to(to, epoch));
        continue;
      }
      const ByteView records = data.records.bytes;
      if (records.size() < protocol::batch_up_to_magic_bytes && !has_appended) co_return log_result<>{};
      if (records.size() < protocol::batch_up_to_magic_bytes) break;
      has_appended = true;
      if (Offset(data.log_start_offset) > end)
        MOLDAU_CO_CHECK(co_await log_->truncate_fully_and_start_at(Offset(load_be<int64_t>(records.data())), epoch));
      // Compaction on the other replica may have removed a tombstone for a key that is still in this log. Appending the
      // remaining records would resurrect that key.
      if (log_->config().is_compacted && has_offset_gaps(records, end)) {
        log_->record_corruption({.truncation_offset = Offset(0)},
                                "another replica has compacted records that this one lacks");
        break;
      }
      MOLDAU_CO_CHECK(co_await log_->append_as_follower(records, epoch));
      if (log_->log_end_offset() <= end) co_return fail(storage::Error(ErrorCode::unknown_server_error, "no progress"));
    }
    co_return co_await log_->flush();
  }

  // The leader epoch of the other replica's last record, if that record is at or after `from`.
  task<log_result<LeaderEpoch>> fetch_latest_epoch(PeerReplica peer, Offset from) {
    LeaderEpoch peer_epoch = no_leader_epoch;
    while (true) {
      const auto response = co_await peer.fetch(*partition_, {from, true});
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

  ReplicaShard* shard_;
  std::shared_ptr<Partition> partition_;
  std::shared_ptr<Log> log_;
  std::set<int32_t> compared_brokers_;
  bool is_complete_ = false;  // the log has been compared with an eligible replica
};

// Compares the pending logs with the replicas on `broker`, over a single connection.
task<void> compare_with_broker(ReplicaShard& shard, int32_t broker, std::vector<LogComparison>& pending) {
  runtime::Scope scope;
  const auto peer = co_await PeerReplica::connect(shard, scope, broker);
  if (peer) {
    for (LogComparison& comparison : pending) {
      if (std::ranges::count(comparison.brokers_to_query(), broker) == 0) continue;
      const bool can_continue = co_await comparison.compare_with(broker, *peer);
      if (!can_continue) break;
    }
    peer->close();
  }
  co_await scope.join();
}

task<void> compare_on_shard(ReplicaShard& shard) {
  std::vector<LogComparison> pending;
  for (const auto& [key, partition] : shard.partitions) pending.emplace_back(shard, partition);
  const int64_t start_us = shard.shard.now_us();
  while (!shard.replicas.is_stopping) {
    std::set<int32_t> brokers;
    for (const LogComparison& comparison : pending)
      for (const int32_t broker : comparison.brokers_to_query()) brokers.insert(broker);
    for (const int32_t broker : brokers) co_await compare_with_broker(shard, broker, pending);
    std::erase_if(pending, [&](const LogComparison& comparison) {
      return !comparison.should_keep_waiting(shard.shard.now_us() - start_us);
    });
    if (pending.empty()) break;
    co_await runtime::sleep_ms(retry_interval_ms);
  }
}

}  // namespace

// --- public interface ---

task<bool> UncleanShutdown::has_all_acknowledged_records(const metadata::MetadataImage& image, Uuid incarnation) {
  const metadata::Broker* self = image.find_broker(replicas_.config.node_id.value());
  const bool was_process_crash = self != nullptr && replicas_.directories->was_process_crash(self->epoch);
  if (!metadata::topic_defaults(replicas_.effective_config(image)).durable_acks) co_return was_process_crash;
  const bool has_markers = self != nullptr && co_await read_markers(self->incarnation_id);
  const bool has_all_records = has_markers && are_logs_durable_and_present(replicas_, image);
  // Keep the previous incarnation id: if this process exits before it registers, the metadata still has that id.
  const std::string last = has_all_records ? self->incarnation_id.to_string() + " " : "";
  co_await write_markers(last + incarnation.to_string());
  co_return has_all_records || was_process_crash;
}

task<void> UncleanShutdown::compare_logs() { co_await replicas_.shards.on_all(compare_on_shard); }

task<bool> UncleanShutdown::read_markers(Uuid last_incarnation) {
  for (const auto& directory : replicas_.directories->directories()) {
    const auto marker =
        co_await storage::read_state(replicas_.environment.files(), directory->path(), durable_incarnations_key);
    if (directory->is_offline() || !marker || !marker->value_or("").contains(last_incarnation.to_string()))
      co_return false;
  }
  co_return true;
}

task<void> UncleanShutdown::write_markers(std::string incarnations) {
  for (const auto& directory : replicas_.directories->directories()) {
    if (directory->is_offline()) continue;
    const auto written = co_await storage::write_state(replicas_.environment.files(), directory->path(),
                                                       durable_incarnations_key, incarnations);
    if (!written)
      log_warning("after a power loss, the controller will not trust the records in {}: {}", directory->path(),
                  written.error().message());
  }
}

}  // namespace moldau::replicas
