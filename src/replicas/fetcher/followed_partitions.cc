#include "replicas/fetcher/followed_partitions.h"

#include <algorithm>

#include "base/events.h"
#include "base/log.h"
#include "protocol/topic_name.h"
#include "replicas/peer_replica.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_tiering.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using protocol::FetchResponse;
using replication::Step;
using runtime::Shard;
using runtime::task;
using storage::log_result;

namespace {

constexpr int64_t remote_prefix_poll_ms = 50;

replication::LogView view_of(const storage::Log& log) {
  return {.start = log.log_start_offset(),
          .end = log.log_end_offset(),
          .high_watermark = log.high_watermark(),
          .epochs = log.leader_epochs()};
}

}  // namespace

template <class Use>
auto with_view_of(Partition& partition, Use use) {
  if (!partition.is_asleep()) return use(view_of(partition.log()));
  const storage::LogSummary& log = partition.summary();
  return use({.start = log.start, .end = log.end, .high_watermark = log.end, .epochs = partition.last_epochs()});
}

// Whether the step changes or reads the log.
static bool needs_log(const Step& step, const Partition& partition, ByteView records) {
  if (const auto* append = std::get_if<replication::Append>(&step))
    return !records.empty() ||
           std::min(append->leader_log_start, partition.high_watermark()) > partition.log_start_offset();
  return !std::holds_alternative<replication::Ignore>(step) && !std::holds_alternative<replication::BackOff>(step) &&
         !std::holds_alternative<replication::AwaitMetadata>(step);
}

static void record_stall(ReplicaShard& shard, const Partition& partition, std::string reason) {
  if (shard.find(partition.topic_id(), partition.index()) != &partition) return;  // removed during the fetch
  const auto [stall, is_new] = shard.fetch_stalls.try_emplace(partition.key());
  if (is_new) stall->second.since_ms = shard.shard.now_ms();
  stall->second.reason = std::move(reason);
}

FollowedPartitions::FollowedPartitions(ReplicaShard& shard, int32_t leader, bool is_durable,
                                       std::function<void(FetchedPartitions&)> request_exchange)
    : FetchedPartitions(shard, is_durable, std::move(request_exchange)),
      leader_(leader),
      bytes_in_(shard.metrics.shared_counter("moldau_replica_received_bytes_total",
                                             "Bytes replicated from partition leaders.", {})) {}

std::optional<replication::FetchPosition> FollowedPartitions::next_position(Follower& follower) {
  return with_view_of(*follower.partition,
                      [&](const replication::LogView& log) { return follower.replica.next_fetch(log); });
}

void FollowedPartitions::on_disconnected(Follower& follower, const std::string& error) {
  record_stall(shard_, *follower.partition, error);
}

task<void> FollowedPartitions::apply(Follower& follower, std::shared_ptr<Partition> partition,
                                     const FetchResponse::PartitionData& response) {
  const PartitionKey key = partition->key();
  const ByteView records = response.records.bytes;
  replication::FetchResult fetched{.position = *follower.session_position,
                                   .error = response.error_code,
                                   .high_watermark = Offset(response.high_watermark),
                                   .log_start = Offset(response.log_start_offset)};
  if (response.diverging_epoch.epoch >= 0)
    fetched.diverging_epoch =
        EpochEnd{LeaderEpoch(response.diverging_epoch.epoch), Offset(response.diverging_epoch.end_offset)};
  if (records.size() >= sizeof(int64_t)) fetched.first_batch_offset = Offset(load_be<int64_t>(records.data()));
  const LeaderEpoch epoch = follower.replica.leader_epoch();
  const Step step = with_view_of(*partition, [&](const replication::LogView& log) {
    return follower.replica.on_response(fetched, log, Shard::current().now_ms());
  });
  if (partition->is_asleep()) co_return co_await process_asleep(follower, step, fetched.high_watermark, records);
  if (shard_.throttled_followers.contains(partition->key()))
    shard_.replicas.follower_throttle.record(records.size(), Shard::current().now_us());
  if (std::holds_alternative<replication::Append>(step) && has_missed_compaction(follower, records)) {
    co_return partition->log().record_corruption(
        {.truncation_offset = Offset(0)},
        "the leader has compacted records that this replica lacks, and may have removed tombstones or transaction "
        "markers among them (delete.retention.ms)");
  }
  co_await execute_step(key, partition, epoch, step, records);
  if (Follower* current = find(key, epoch)) {
    current->is_caught_up =
        response.error_code == ErrorCode::none && partition->log().log_end_offset() >= fetched.high_watermark;
    if (current->is_caught_up) current->kept_awake = nullptr;
  }
  if (std::holds_alternative<replication::Append>(step)) co_await on_caught_up(key, partition, epoch);
}

task<void> FollowedPartitions::process_asleep(Follower& follower, Step step, Offset leader_high_watermark,
                                              ByteView records) {
  const std::shared_ptr<Partition> partition = follower.partition->shared_from_this();
  if (needs_log(step, *partition, records)) {
    if (partition->wake_failure() != Partition::WakeFailure::none)
      record_stall(shard_, *partition, "its log cannot be opened");
    wake_and_fetch_again(follower);
  } else if (std::holds_alternative<replication::Append>(step)) {
    follower.is_caught_up = partition->log_end_offset() >= leader_high_watermark;
    shard_.fetch_stalls.erase(partition->key());
  } else {
    co_await execute_step(partition->key(), partition, follower.replica.leader_epoch(), step, {});
  }
}

// Whether the leader may have compacted away a tombstone or transaction marker that this replica never received. Such a
// record was written after this replica was last caught up, and the leader retains it for only delete.retention.ms. A
// replica that missed it would keep a deleted key or an open transaction forever.
bool FollowedPartitions::has_missed_compaction(Follower& follower, ByteView records) const {
  storage::Log& log = follower.partition->log();
  if (!log.config().is_compacted) return false;
  if (log.log_start_offset() == log.log_end_offset()) {
    storage::LogIntegrity::mark_caught_up(log);
    follower.started_empty = true;
  }
  // A replica that started empty is exempt: it must be able to catch up even if that exceeds delete.retention.ms.
  return !storage::LogIntegrity::was_recently_caught_up(log) && !follower.started_empty &&
         has_offset_gaps(records, log.log_end_offset());
}

task<void> FollowedPartitions::on_caught_up(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch) {
  Follower* follower = find(key, epoch);
  if (follower == nullptr || !follower->is_caught_up) co_return;
  follower->started_empty = false;
  storage::LogIntegrity::mark_caught_up(partition->log());
  if (!partition->log().corruption().must_catch_up()) co_return;
  // This log lost records, and is complete again once it has every committed record. A new leader's high watermark may
  // be stale, so use the leader's log end offset as the target.
  if (!follower->catch_up_target) {
    const std::optional<Offset> end = co_await leader_offset(*partition, storage::latest_timestamp);
    if (follower = find(key, epoch); follower == nullptr) co_return;
    follower->catch_up_target = end;
    if (!end) co_return back_off(key, epoch, ErrorCode::offset_not_available);
  }
  if (partition->log().log_end_offset() < *follower->catch_up_target) co_return;
  follower->catch_up_target.reset();
  storage::LogIntegrity::mark_complete(partition->log());
  log_info("{}-{}: caught up with node {} after losing records", partition->topic(), partition->index(), leader_);
}

task<void> FollowedPartitions::execute_step(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                                            Step step, ByteView records) {
  log_result<> outcome;
  if (const auto* append_step = std::get_if<replication::Append>(&step)) {
    outcome = co_await append(*partition, epoch, *append_step, records);
  } else if (const auto* truncate_step = std::get_if<replication::Truncate>(&step)) {
    outcome = co_await truncate(*partition, epoch, *truncate_step);
  } else if (const auto* full = std::get_if<replication::TruncateFully>(&step)) {
    log_warning("{}-{}: the log on the leader, node {}, starts at offset {}; truncating fully and fetching from there",
                partition->topic(), partition->index(), leader_, full->start_offset);
    events::emit(events::FollowerTruncatesFully{partition->topic(), partition->index(), full->start_offset.value()});
    const runtime::Mutex::Guard truncation_lock = co_await partition->begin_truncation();
    outcome = co_await partition->shared_log()->truncate_fully_and_start_at(full->start_offset, epoch);
  } else if (std::holds_alternative<replication::ListLeaderOffsets>(step)) {
    co_await fetch_leader_offsets(key, partition, epoch);
  } else if (std::holds_alternative<replication::StartAfterRemote>(step)) {
    outcome = co_await start_after_remote(*partition, epoch);
  } else if (const auto* backoff_step = std::get_if<replication::BackOff>(&step)) {
    if (Follower* follower = find(key, epoch)) back_off_until(*follower, backoff_step->until_ms);
    const std::string subject = fmt::format("the leader refused offset {}", partition->log_end_offset());
    record_stall(shard_, *partition, client::server_error(backoff_step->reason, subject).message);
  } else if (std::holds_alternative<replication::AwaitMetadata>(step)) {
    if (Follower* follower = find(key, epoch)) follower->awaits_metadata = true;
  }
  if (outcome && std::holds_alternative<replication::Append>(step)) shard_.fetch_stalls.erase(partition->key());
  // NOT_LEADER_OR_FOLLOWER means that the log rejected a write from a stale leader epoch. This Follower has then been
  // replaced or removed, so there is nothing to retry.
  if (outcome || outcome.error().code == ErrorCode::not_leader_or_follower) co_return;
  record_stall(shard_, *partition, outcome.error().message);
  Follower* follower = find(key, epoch);
  const bool is_disk_full =
      !partition->health()->has_free_space();  // a full directory is reported once, not per partition
  if (follower != nullptr && !is_disk_full &&
      std::exchange(follower->last_error, outcome.error().message) != outcome.error().message)
    log_error("cannot replicate {}-{} from broker {}; retrying: {}", partition->topic(), partition->index(), leader_,
              outcome.error().message);
  back_off(key, epoch, outcome.error().code);
}

task<log_result<>> FollowedPartitions::append(Partition& partition, LeaderEpoch epoch, const replication::Append& step,
                                              ByteView records) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  MOLDAU_ASSERT_MSG(!log->corruption().needs_truncation(), "a corrupt log must not acknowledge records to its leader");
  if (step.truncate_fully_at) {
    const runtime::Mutex::Guard truncation_lock = co_await partition.begin_truncation();
    MOLDAU_CO_CHECK(co_await log->truncate_fully_and_start_at(*step.truncate_fully_at, epoch));
  }
  log_result<storage::AppendInfo> appended;
  // The last free disk space is reserved for the metadata log and for group, transaction and upload state.
  const bool may_use_reserve =
      protocol::is_internal_topic(partition.topic()) || partition.topic() == protocol::remote_log_metadata_topic;
  if (!records.empty() && !may_use_reserve && !log->health()->try_reserve_space(static_cast<int64_t>(records.size())))
    appended = fail(log->health()->full_error());
  else if (!records.empty())
    appended = co_await log->append_as_follower(records, epoch);
  if (appended)
    bytes_in_->add(appended->size_bytes);
  else
    partition.on_append_error(appended.error());
  // On a full disk, go on following the leader's deletions, which free space.
  if (!appended && !appended.error().is_disk_full()) co_return fail(appended.error());
  partition.update_follower_high_watermark(step.high_watermark(view_of(*log)));
  const Offset start = std::min(step.leader_log_start, log->high_watermark());
  if (start > log->log_start_offset()) MOLDAU_CO_CHECK(co_await log->delete_records_before(start));
  if (!appended) co_return fail(appended.error());
  co_return log_result<>{};
}

// The download runs in the background, so that a slow store does not delay the other partitions of this leader.
task<log_result<>> FollowedPartitions::start_after_remote(Partition& partition, LeaderEpoch epoch) {
  const PartitionKey key = partition.key();
  Follower* follower = find(key, epoch);
  if (follower == nullptr) co_return log_result<>{};
  RemoteTier::PendingPrefix pending = std::exchange(follower->remote_prefix, nullptr);
  if (pending == nullptr) pending = co_await partition.remote_tier().load_prefix(partition, partition.leader_id());
  if (follower = find(key, epoch); follower == nullptr) co_return log_result<>{};
  if (!pending->has_value()) {
    follower->remote_prefix = std::move(pending);
    // A growing backoff would let a busy leader delete the segments after the prefix before it is applied.
    back_off_until(*follower, Shard::current().now_ms() + remote_prefix_poll_ms);
    co_return log_result<>{};
  }
  const log_result<storage::RemotePrefix>& prefix = **pending;
  // The leader may not know of its election yet, so that error must also lead to a backoff.
  if (!prefix) co_return fail(storage::Error(ErrorCode::kafka_storage_error, prefix.error().message));
  shard_.fetch_stalls.erase(key);
  if (prefix->end <= partition.log().log_end_offset()) co_return log_result<>{};
  const runtime::Mutex::Guard truncation_lock = co_await partition.begin_truncation();
  co_return co_await storage::LogTiering::start_after(*partition.shared_log(), *prefix, epoch);
}

// Whether the record at `offset` is known to be committed, with no unclean leader election having discarded it since.
// Always false without eligible leader replicas (KIP-966), because the controller may then elect a broker that has lost
// records without marking the election as unclean.
bool FollowedPartitions::is_known_committed(const Partition& partition, Offset offset) const {
  const storage::Log& log = *partition.shared_log();
  const metadata::Topic* topic = shard_.image->find_topic(partition.topic_id());
  const metadata::Partition* registration = topic == nullptr ? nullptr : topic->find(partition.index());
  if (registration == nullptr || offset >= log.high_watermark() || log.high_watermark() == log.log_start_offset() ||
      shard_.image->feature_level(metadata::eligible_leader_replicas_feature) < 1)
    return false;
  const LeaderEpoch record_epoch = log.leader_epochs().epoch_of(log.high_watermark() - 1).value_or(no_leader_epoch);
  return registration->is_eligible(shard_.replicas.config.node_id.value()) ||
         record_epoch.value() >= registration->clean_since.leader_epoch;
}

task<log_result<>> FollowedPartitions::truncate(Partition& partition, LeaderEpoch epoch,
                                                const replication::Truncate& step) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  const int64_t truncated_count = log->log_end_offset() - step.to;
  if (is_known_committed(partition, step.to)) {
    const bool may_lead = shard_.image->find_topic(partition.topic_id())
                              ->find(partition.index())
                              ->is_eligible(shard_.replicas.config.node_id.value());
    const std::string advice =
        may_lead ? fmt::format("Stop node {}, so that a replica with these records is elected", leader_)
                 : "This replica cannot be elected: save its records with moldau log dump, and produce them again";
    co_return fail(
        storage::Error(ErrorCode::invalid_record,
                       fmt::format("the leader lacks committed offsets {} to {}, although there was no unclean leader "
                                   "election; refusing to truncate. {}. To discard them, stop this node and remove {}",
                                   step.to, log->high_watermark() - 1, advice, log->directory())));
  }
  MOLDAU_ASSERT_MSG((step.to < log->high_watermark()) == (step.lost_committed_records > 0),
                    "every truncation of committed records must be reported");
  if (partition.is_mirrored() && partition.mirror()->truncation && truncated_count > 0)
    log_warning("{}-{}: discarding offsets {} to {}, as its leader has after moldau mirror recover", partition.topic(),
                partition.index(), step.to, log->log_end_offset() - 1);
  else if (step.lost_committed_records > 0)
    log_error(
        "{}-{}: offsets {} to {} are lost, including {} committed records: node {} became leader without them in an "
        "unclean leader election",
        partition.topic(), partition.index(), step.to, log->log_end_offset() - 1, step.lost_committed_records, leader_);
  else if (truncated_count > 0)
    log_warning(
        "{}-{}: truncating offsets {} to {}, which the new leader, node {}, does not have. Unless the leader election "
        "was unclean, they were never acknowledged to a producer with acks=all",
        partition.topic(), partition.index(), step.to, log->log_end_offset() - 1, leader_);
  if (truncated_count > 0)
    shard_.metrics
        .shared_counter("moldau_truncated_records_total", "Records truncated because a new leader did not have them.",
                        {{"topic", partition.topic()}})
        ->add(static_cast<uint64_t>(truncated_count));
  const runtime::Mutex::Guard truncation_lock = co_await partition.begin_truncation();
  const auto truncated = co_await log->truncate_to(step.to, epoch);
  if (!truncated) co_return fail(truncated.error());
  co_return log_result<>{};
}

// --- OFFSET_OUT_OF_RANGE handling ---

task<std::optional<Offset>> FollowedPartitions::leader_offset(const Partition& partition, int64_t timestamp) {
  protocol::ListOffsetsRequest request;
  request.replica_id = shard_.replicas.config.node_id.value();
  auto& topic = request.topics.emplace_back();
  topic.name = partition.topic();
  auto& partition_request = topic.partitions.emplace_back();
  partition_request.partition_index = partition.index();
  partition_request.current_leader_epoch = partition.leader_epoch();
  partition_request.timestamp = timestamp;
  return exchange_->list_offset(std::move(request));
}

task<void> FollowedPartitions::fetch_leader_offsets(PartitionKey key, std::shared_ptr<Partition> partition,
                                                    LeaderEpoch epoch) {
  const auto start = co_await leader_offset(*partition, storage::earliest_timestamp);
  const auto end = start ? co_await leader_offset(*partition, storage::latest_timestamp) : std::nullopt;
  Follower* follower = find(key, epoch);
  if (follower == nullptr) co_return;
  if (!end) co_return back_off(key, epoch, ErrorCode::offset_out_of_range);
  const Step step =
      follower->replica.on_leader_offsets(*start, *end, view_of(partition->log()), Shard::current().now_ms());
  co_await execute_step(key, std::move(partition), epoch, step, {});
}

}  // namespace moldau::replicas
