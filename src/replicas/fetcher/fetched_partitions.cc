#include "replicas/fetcher/fetched_partitions.h"

#include "replicas/sleep.h"
#include "storage/log/log_move.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using protocol::FetchResponse;
using runtime::Shard;
using runtime::task;

namespace {

constexpr int64_t throttle_backoff_ms = 100;
constexpr int64_t session_poll_ms = 10;
constexpr size_t max_joining_sleepers = 128;  // in one exchange

}  // namespace

// --- adding and removing partitions ---

void FetchedPartitions::add(Partition& partition) {
  const PartitionKey key{partition.topic_id(), partition.index()};
  const LeaderEpoch epoch(partition.leader_epoch());
  remove(key);
  const replication::FollowerReplica replica({.max_backoff_ms = shard_.replicas.config.replication.fetch_backoff_ms},
                                             epoch);
  Follower& follower =
      followers_.try_emplace(key, partition, replica, std::make_shared<Watch>(*this, key)).first->second;
  if (partition.is_asleep()) return mark_changed(follower);
  added_.emplace_back(key, epoch);
  request_exchange();
}

void FetchedPartitions::remove(const PartitionKey& key) {
  const auto found = followers_.find(key);
  if (found == followers_.end()) return;
  Follower& follower = found->second;
  leave_session(follower);
  follower.watch->cancel();
  if (follower.backoff_timer != runtime::no_timer) shard_.shard.cancel(follower.backoff_timer);
  followers_.erase(found);
  has_removed_partitions_ = true;
  request_exchange();
}

FetchedPartitions::Follower* FetchedPartitions::find(const PartitionKey& key, LeaderEpoch epoch) {
  const auto found = followers_.find(key);
  return found == followers_.end() || found->second.replica.leader_epoch() != epoch ? nullptr : &found->second;
}

task<void> FetchedPartitions::drain() { const runtime::Mutex::Guard lock = co_await log_mutex_.lock(); }

void FetchedPartitions::stop() {
  request_exchange_ = nullptr;
  while (!followers_.empty()) remove(PartitionKey(followers_.begin()->first));
}

// --- changes ---

void FetchedPartitions::Watch::fire() {
  is_armed = false;
  owner.mark_changed(owner.followers_.at(key));
}

void FetchedPartitions::mark_changed(Follower& follower) {
  follower.unlink();
  const bool can_wait = follower.partition->is_asleep() && !position_of(follower);
  (can_wait ? backlog_ : changed_).push_back(follower);
  request_exchange();
}

void FetchedPartitions::request_exchange() {
  if (!std::exchange(is_exchange_pending_, true) && request_exchange_) request_exchange_(*this);
}

void FetchedPartitions::back_off_until(Follower& follower, int64_t until_ms) {
  if (follower.backoff_timer != runtime::no_timer) shard_.shard.cancel(follower.backoff_timer);
  follower.backoff_timer = shard_.shard.call_at(until_ms * 1000, [this, &follower] {
    follower.backoff_timer = runtime::no_timer;
    // If the partition has not left the session yet, an idle leader would send no response to try again with.
    if (position_of(follower)) back_off_until(follower, shard_.shard.now_ms() + session_poll_ms);
    mark_changed(follower);
  });
}

void FetchedPartitions::back_off(const PartitionKey& key, LeaderEpoch epoch, ErrorCode reason) {
  if (Follower* follower = find(key, epoch))
    back_off_until(*follower, follower->replica.back_off(reason, Shard::current().now_ms()).until_ms);
}

// --- the exchange ---

task<void> FetchedPartitions::exchange(FetchExchange& exchange) {
  is_exchange_pending_ = true;
  exchange_ = &exchange;
  size_t processed = 0;
  for (const auto& [key, response] : exchange.responses) {
    co_await process_partition_data(key, *response);
    if (++processed % 64 == 0 && shard_.shard.should_yield()) co_await runtime::yield();
  }
  if (is_durable_) co_await make_durable(exchange);
  while (!added_.empty()) co_await activate_added_partitions();
  collect_changes(exchange);
  exchange_ = nullptr;
  is_exchange_pending_ = false;
}

// The next fetch offset acknowledges every earlier record to the leader, so with moldau.durable.acks the records must
// be flushed first.
task<void> FetchedPartitions::make_durable(const FetchExchange& exchange) {
  runtime::Scope commits;  // one group commit covers all partitions
  for (const auto& [key, response] : exchange.responses) {
    if (response->records.size() == 0) continue;
    if (Partition* partition = shard_.find(key.topic_id, key.partition)) commits.spawn(partition->make_durable());
  }
  co_await commits.join();
}

// A write from the previous leader epoch may still be in progress. Wait for it before choosing the fetch offset.
task<void> FetchedPartitions::activate_added_partitions() {
  for (const auto& [key, epoch] : std::exchange(added_, {})) {
    const runtime::Mutex::Guard lock = co_await log_mutex_.lock();
    const Follower* follower = find(key, epoch);
    if (follower == nullptr) continue;
    if (!follower->partition->is_asleep()) {
      const std::shared_ptr<storage::Log> log = follower->partition->shared_log();
      const runtime::Mutex::Guard write_lock = co_await storage::LogMove::block_writes(*log);
    }
    if (Follower* current = find(key, epoch)) mark_changed(*current);
  }
}

void FetchedPartitions::leave_session(Follower& follower) {
  if (!position_of(follower)) return;
  follower.session_position.reset();
  --in_session_count_;
  forgotten_.insert(follower.watch->key);
}

void FetchedPartitions::collect_changes(FetchExchange& exchange) {
  if (exchange.is_full_fetch) {
    ++session_;
    in_session_count_ = 0;
    forgotten_.clear();
    backlog_.splice(backlog_.end(), settled_);
    for (const auto& [key, partition] : shard_.awake_partitions)
      if (const auto found = followers_.find(key); found != followers_.end()) mark_changed(found->second);
  }
  Followers due;  // collect_change() may mark a follower for the next exchange
  due.swap(changed_);
  for (size_t joining = 0; !backlog_.empty() && (joining < max_joining_sleepers || !exchange.has_session); ++joining)
    due.splice(due.end(), backlog_, backlog_.begin());
  while (!due.empty()) {
    Follower& follower = due.front();
    settled_.splice(settled_.end(), due, due.begin());
    if (!exchange.connection_error.empty()) on_disconnected(follower, exchange.connection_error);
    collect_change(follower, exchange);
  }
  for (const PartitionKey& key : std::exchange(forgotten_, {}))
    if (const auto found = followers_.find(key); found == followers_.end() || !position_of(found->second))
      exchange.forgotten.push_back(key);
  exchange.followed_count = followers_.size();
  exchange.in_session_count = in_session_count_;
  exchange.has_removed_partitions = std::exchange(has_removed_partitions_, false);
  exchange.has_backlog = !backlog_.empty();
  exchange.has_pending_changes = !changed_.empty() || exchange.has_backlog;
}

// A partition that is backing off leaves the fetch session; otherwise the leader would keep resending the same records.
void FetchedPartitions::collect_change(Follower& follower, FetchExchange& exchange) {
  Partition& partition = *follower.partition;
  if (!std::exchange(follower.watch->is_armed, true)) follower.partition->add_watch(follower.watch, true);
  const bool is_throttled = shard_.throttled_followers.contains(follower.partition->key()) && !follower.is_caught_up;
  const bool must_wait =
      (is_throttled && shard_.replicas.follower_throttle.is_exceeded(Shard::current().now_us())) ||
      (!partition.is_asleep() && partition.log().corruption().needs_truncation());  // ShardRepairer will truncate
  if (must_wait && follower.backoff_timer == runtime::no_timer)
    back_off_until(follower, Shard::current().now_ms() + throttle_backoff_ms);
  if (follower.awaits_log && !partition.is_changing_sleep()) {
    follower.awaits_log = false;
    if (partition.is_asleep())
      back_off(partition.key(), follower.replica.leader_epoch(), ErrorCode::kafka_storage_error);
  }
  if (follower.awaits_metadata || follower.awaits_log || follower.backoff_timer != runtime::no_timer)
    return leave_session(follower);
  if (is_throttled) mark_changed(follower);  // recheck in the next exchange: the quota may be exceeded by then
  const std::optional<replication::FetchPosition> next = next_position(follower);
  if (!next) return leave_session(follower);
  const replication::FetchPosition& position = *next;
  const replication::FetchPosition* before = position_of(follower);
  if (before != nullptr && *before == position) return;
  if (before == nullptr) ++in_session_count_;
  follower.session_position = position;
  follower.session = session_;
  exchange.positions.emplace_back(follower.watch->key, position);
}

// --- responses ---

task<void> FetchedPartitions::process_partition_data(PartitionKey key, const FetchResponse::PartitionData& response) {
  const runtime::Mutex::Guard lock = co_await log_mutex_.lock();
  auto found = followers_.find(key);
  if (found == followers_.end()) co_return;
  const std::shared_ptr<Partition> partition = found->second.partition->shared_from_this();
  const runtime::Mutex::Guard append_lock = co_await partition->lock_appends();  // keeps a move from swapping the log
  found = followers_.find(key);
  if (found == followers_.end() || found->second.partition != partition.get() || !position_of(found->second)) co_return;
  Follower& follower = found->second;
  mark_changed(follower);
  if (!partition->is_asleep() && partition->log().corruption().needs_truncation()) co_return;
  co_await apply(follower, partition, response);
}

static task<void> wake_follower(ReplicaShard& shard, std::shared_ptr<Partition> partition) {
  (void)co_await wake(shard, partition);
  partition->wake_fetcher();
}

void FetchedPartitions::wake_and_fetch_again(Follower& follower) {
  follower.is_caught_up = false;
  follower.kept_awake = follower.partition->shared_from_this();
  if (!std::exchange(follower.awaits_log, true)) shard_.held_up_work.spawn(wake_follower(shard_, follower.kept_awake));
}

}  // namespace moldau::replicas
