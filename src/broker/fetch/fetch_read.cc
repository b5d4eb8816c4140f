#include "broker/fetch/fetch_read.h"

#include <ranges>

#include "broker/partition_requests.h"

namespace moldau::broker {

using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;

namespace {

constexpr int16_t first_fetch_version_with_topic_ids = 13;
constexpr int16_t first_version_with_follower_fetching = 11;

// The remaining limits of one fetch response for the partitions on one shard.
struct FetchBudget {
  uint64_t bytes = 0;
  size_t files = 0;                    // files that the response may still open
  uint64_t copyable_bytes = 64 << 10;  // bytes that may still be copied into memory
  bool has_data = false;
};

struct FetchCall {
  security::Authorized access;
  replicas::PartitionKey key;
  FetchItem* item = nullptr;
  FetchedPartition* result = nullptr;
  FetchBudget* budget = nullptr;  // the budget of the partition's owning shard
  const FetchOptions* options = nullptr;
  const metadata::MetadataImage* image = nullptr;
  const replicas::ReplicaShard* owner = nullptr;

  // The leader always accepts follower fetches, because they confirm its leadership. While a partition has no leader,
  // any replica accepts them, so that replicas can recover missing records from each other
  // (replicas/unclean_shutdown.h). Consumers may fetch from any replica (KIP-392).
  [[nodiscard]] bool accepts(const Partition& partition) const {
    if (options->follower) return partition.is_leader() || partition.leader_id() == metadata::no_leader;
    return partition.is_leader() ? partition.may_serve_as_leader()
                                 : options->version >= first_version_with_follower_fetching;
  }

  [[nodiscard]] bool needs_log(const Partition& partition) const {
    const bool has_room = !budget->has_data || (budget->bytes > 0 && item->max_bytes > 0);
    return !partition.knows_read(Offset(item->fetch_offset), item->last_fetched_epoch, has_room) &&
           partition.check_leader_epoch(item->current_leader_epoch) == ErrorCode::none;
  }
  [[nodiscard]] task<void> run(Partition& partition) const { return read_one(*this, partition); }
  void reject(ErrorCode error) const { broker::reject(*result, error); }

 private:
  // A follower outside the ISR cannot tell whether more records exist. Kafka returns an empty response, which keeps the
  // consumer waiting, or OFFSET_OUT_OF_RANGE, which can make librdkafka reset its position.
  [[nodiscard]] ErrorCode error_for_consumer(const Partition& partition, const replicas::ReadResult& read) const {
    if (read.is_remote) return read.error;
    const bool lacks_offset = read.is_idle || read.error == ErrorCode::offset_out_of_range;
    if (lacks_offset && !partition.is_leader() && !is_in_isr()) return ErrorCode::not_leader_or_follower;
    return partition.error_for_consumer(read.error);
  }

  // Uses the owning shard's image: `image` may predate the change that last fired the partition's watches.
  [[nodiscard]] bool is_in_isr() const {
    const metadata::Topic* topic = owner->image->find_topic(key.topic_id);
    const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(key.partition);
    return state != nullptr && std::ranges::count(state->isr, owner->replicas.config.node_id.value()) > 0;
  }

  static task<void> read_one(const FetchCall& call, Partition& partition);
};

void set_read_result(FetchedPartition& result, replicas::ReadResult read, bool read_committed) {
  auto& data = result.data;
  data.high_watermark = read.high_watermark;
  data.last_stable_offset = read.last_stable_offset;
  data.log_start_offset = read.log_start_offset;
  data.aborted_transactions.reset();
  if (read.diverging_epoch) {
    data.diverging_epoch.epoch = read.diverging_epoch->epoch;
    data.diverging_epoch.end_offset = read.diverging_epoch->end_offset;
    result.completes_fetch = true;
    return;
  }
  if (read_committed) {
    data.aborted_transactions.emplace();
    for (const storage::AbortedRange& aborted : read.aborted) {
      auto& entry = data.aborted_transactions->emplace_back();
      entry.producer_id = aborted.producer_id.value();
      entry.first_offset = aborted.first_offset.value();
    }
  }
  result.file = std::move(read.file);
  result.position = read.position;
  result.bytes = std::move(read.bytes);
  result.size_bytes = read.size_bytes;
  result.completes_fetch |= read.completes_fetch;
}

void drop_records(FetchedPartition& result) {
  result.file = nullptr;
  result.bytes.clear();
  result.size_bytes = 0;
}

// The preferred read replica for a consumer in `rack` (KIP-392): the most caught-up in-sync replica in that rack that
// has the fetch offset. Returns -1 to read from the leader.
int32_t preferred_replica(const Partition& partition, const metadata::MetadataImage& image, std::string_view rack,
                          std::string_view listener, Offset offset) {
  if (!partition.is_leader()) return -1;
  const auto is_in_rack = [&](int32_t id) {
    const metadata::Broker* broker = image.find_broker(id);
    return broker != nullptr && broker->rack == rack && !broker->fenced && broker->find_endpoint(listener) != nullptr;
  };
  if (is_in_rack(partition.leader_id())) return -1;
  const replication::Follower* best = nullptr;
  for (const replication::Follower& follower : partition.leader_state()->followers()) {
    const bool has_offset = follower.log_start <= offset && offset <= follower.log_end;
    if (!follower.is_in_isr || !has_offset || !is_in_rack(follower.broker)) continue;
    if (best == nullptr || follower.log_end > best->log_end) best = &follower;
  }
  return best == nullptr ? -1 : best->broker;
}

// When a producer that has ended a transaction in this partition last wrote to it, or -1. Only a marker sets the
// coordinator epoch. A partition can have many thousands of producers, so this checks only those with the newest ids.
int64_t last_transaction_ms(const storage::ProducerState& state) {
  constexpr size_t max_checked_producers = 32;
  int64_t last_ms = -1;
  for (const auto& [id, producer] : state.producers() | std::views::reverse | std::views::take(max_checked_producers))
    if (producer.coordinator_epoch >= 0) last_ms = std::max(last_ms, producer.last_timestamp_ms);
  return last_ms;
}

// Looks back as well: a consumer that keeps up reads a transaction before it is aborted.
task<bool> has_aborted_near(std::shared_ptr<storage::Log> log, Offset offset) {
  constexpr int64_t distance = 1000;
  const auto aborted = co_await log->aborted_transactions_between(std::max(offset - distance, log->log_start_offset()),
                                                                  std::min(offset + distance, log->high_watermark()));
  co_return aborted && !aborted->empty();
}

// Like Kafka, checks the leader epoch before the offset (KIP-320). Otherwise a stale replica could return
// OFFSET_OUT_OF_RANGE and cause a needless offset reset. The caller has validated the topic and partition.
task<void> FetchCall::read_one(const FetchCall& call, Partition& partition) {
  FetchItem& item = *call.item;
  if (const ErrorCode epoch_error = partition.check_leader_epoch(item.current_leader_epoch);
      epoch_error != ErrorCode::none)
    co_return call.reject(epoch_error);
  // Arm the watch before the read, which may suspend, so that no change is missed.
  if (item.watch != nullptr && item.watch->arm()) partition.add_watch(item.watch, call.options->follower.has_value());
  const auto item_max_bytes = static_cast<uint64_t>(std::max(item.max_bytes, 0));
  replicas::ReadOptions options{.last_fetched_epoch = item.last_fetched_epoch,
                                .read_committed = call.options->read_committed,
                                .max_bytes = std::min(call.budget->bytes, item_max_bytes),
                                .min_one_batch = !call.budget->has_data,
                                .max_copied_bytes = call.budget->copyable_bytes,
                                // A replica that repairs its log would take an empty response for the end.
                                .waits_for_download = call.options->is_debugging_consumer,
                                .reader = call.options->reader};
  if (call.options->follower)
    options.follower = {.broker = call.options->follower->first,
                        .broker_epoch = call.options->follower->second,
                        .log_start = Offset(item.log_start_offset),
                        .watch = item.watch.get()};
  if (!call.options->rack.empty()) {
    call.result->data.preferred_read_replica = preferred_replica(partition, *call.image, call.options->rack,
                                                                 call.options->listener, Offset(item.fetch_offset));
    if (call.result->data.preferred_read_replica >= 0) {
      options.max_bytes = 0;
      partition.mark_consumer_redirected();
    }
  }
  replicas::ReadResult read = co_await partition.read(Offset(item.fetch_offset), std::move(options));
  const bool is_from_broker = call.options->follower || call.options->is_debugging_consumer;
  const ErrorCode error = is_from_broker ? read.error : call.error_for_consumer(partition, read);
  if (error != ErrorCode::none) {
    call.result->data.aborted_transactions.reset();
    call.reject(error);
    call.result->data.high_watermark = read.high_watermark;
    call.result->data.log_start_offset = read.log_start_offset;
    co_return;
  }
  call.budget->bytes -= std::min(call.budget->bytes, read.size_bytes);
  if (read.file != nullptr && --call.budget->files == 0) {
    call.budget->bytes = 0;
    call.result->completes_fetch = true;
  }
  call.budget->copyable_bytes -= read.bytes.size();
  call.budget->has_data = call.budget->has_data || read.size_bytes > 0;
  item.last_offsets = {read.high_watermark, read.last_stable_offset, read.log_start_offset};
  item.is_idle = read.is_idle && call.result->data.preferred_read_replica < 0;
  if (read.size_bytes > 0 && !call.options->follower && call.options->rack.empty())
    item.caught_up_offset = call.options->read_committed ? read.last_stable_offset : read.high_watermark;
  // If consumers fetch from followers (KIP-392), send a new high watermark to the follower immediately, so that those
  // consumers see committed records without delay. This requires a fetch session: without a session, the last high
  // watermark sent is unknown, so every fetch would complete immediately and the follower would fetch in a tight loop.
  if (call.options->follower && partition.has_redirected_consumers() && item.sent_high_watermark >= 0)
    call.result->completes_fetch |= read.high_watermark != item.sent_high_watermark;
  if (call.options->finds_transactions && read.size_bytes > 0) {
    call.result->last_transaction_ms = last_transaction_ms(partition.log().producers());
    if (!call.options->read_committed && call.result->last_transaction_ms >= 0 && !read.is_remote)
      call.result->has_aborted_records = co_await has_aborted_near(partition.shared_log(), Offset(item.fetch_offset));
  }
  call.result->is_throttled = call.options->follower && partition.is_throttled_as_leader();
  set_read_result(*call.result, std::move(read), call.options->read_committed);
  if (call.result->data.preferred_read_replica >= 0) {  // redirect the consumer
    drop_records(*call.result);
    call.result->completes_fetch = true;
  }
}

// Each shard reads up to the full response size limit, so enforce the limit across shards here, in item order. The
// first partition with data is always kept, so that an oversized batch cannot stall the consumer (KIP-74).
void enforce_fetch_budget(std::vector<FetchedPartition>& results, uint64_t budget_bytes,
                          replicas::ReplicationThrottle& throttle) {
  bool has_data = false;
  for (FetchedPartition& result : results) {
    if (result.size_bytes == 0) continue;
    if (has_data && result.size_bytes > budget_bytes) {
      if (result.is_throttled) throttle.refund(result.size_bytes);
      drop_records(result);
      result.data.aborted_transactions.reset();
      continue;
    }
    budget_bytes -= std::min(budget_bytes, result.size_bytes);
    has_data = true;
  }
}

}  // namespace

void reject(FetchedPartition& result, ErrorCode error) {
  result.data.error_code = error;
  result.data.high_watermark = -1;
  result.data.last_stable_offset = -1;
  result.data.log_start_offset = -1;
  result.completes_fetch = true;
}

FetchedPartition idle_result(const FetchItem& item, bool read_committed) {
  FetchedPartition result;
  result.data.partition_index = item.partition;
  set_read_result(result,
                  {.high_watermark = item.last_offsets.high_watermark,
                   .last_stable_offset = item.last_offsets.last_stable_offset,
                   .log_start_offset = item.last_offsets.log_start_offset},
                  read_committed);
  return result;
}

task<std::vector<FetchedPartition>> read_partitions(replicas::Replicas& replicas, std::span<FetchItem* const> items,
                                                    const metadata::MetadataImage& image,
                                                    security::Gate<protocol::ApiKey::fetch> gate,
                                                    const FetchOptions& options) {
  const auto budget_bytes = static_cast<uint64_t>(std::max(options.max_bytes, 0));
  std::vector<FetchedPartition> results(items.size());
  std::vector<FetchBudget> budgets(replicas.shards.size(), {.bytes = budget_bytes, .files = options.max_files});
  std::vector<FetchCall> calls;
  calls.reserve(results.size());
  const bool by_id = options.version >= first_fetch_version_with_topic_ids;
  for (size_t i = 0; i < results.size(); ++i) {
    FetchItem& item = *items[i];
    results[i].data.partition_index = item.partition;
    const auto resolved = resolve_topic<security::Operation::read>(gate, image, item.topic,
                                                                   by_id ? std::optional(item.topic_id) : std::nullopt);
    if (!resolved) {
      reject(results[i], resolved.error());
    } else if (!resolved->has(item.partition)) {
      reject(results[i], ErrorCode::unknown_topic_or_partition);
    } else {
      results[i].topic_id = resolved->topic->id;
      const replicas::ReplicaShard& owner = replicas.shard_of(resolved->topic->id, item.partition);
      calls.push_back({.access = resolved->access,
                       .key = {resolved->topic->id, item.partition},
                       .item = &item,
                       .result = &results[i],
                       .budget = &budgets[static_cast<size_t>(owner.shard.index())],
                       .options = &options,
                       .image = &image,
                       .owner = &owner});
    }
  }
  co_await call_partitions(replicas, std::move(calls), options.metered_client);
  if (replicas.shards.size() > 1) enforce_fetch_budget(results, budget_bytes, replicas.leader_throttle);
  co_return results;
}

}  // namespace moldau::broker
