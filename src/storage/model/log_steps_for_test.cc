// Step selection, and the steps that write to the log.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>

#include "protocol/batch_builder.h"
#include "storage/directory/group_commit_for_test.h"
#include "storage/log/log.h"
#include "storage/model/log_scenario_for_test.h"

namespace moldau::storage::test {

static constexpr int64_t model_key_count = 12;
static constexpr int64_t first_idempotent_id = 100;
static constexpr int64_t first_transactional_id = 200;

task<void> LogScenario::step() {
  enum StepKind : uint8_t {
    append_step,
    retry_step,
    end_transaction_step,
    high_watermark_step,
    roll_step,
    flush_step,
    commit_step,
    truncate_step,
    delete_records_step,
    retention_step,
    clean_step,
    move_step,
    promote_step,
    clock_step,
    checkpoint_step,
    read_step
  };
  std::array<int64_t, 16> weights = weights_;
  weights[append_step] = 8;
  weights[end_transaction_step] = 2;
  weights[clock_step] += 1;
  int64_t sum = 0;
  for (const int64_t weight : weights) sum += weight;
  int64_t remaining_weight = pick(sum);
  uint8_t kind = 0;
  while (remaining_weight >= weights[kind]) remaining_weight -= weights[kind++];
  switch (static_cast<StepKind>(kind)) {
    case append_step:
      co_return co_await append();
    case retry_step:
      co_return co_await retry();
    case end_transaction_step:
      co_return co_await end_transaction();
    case high_watermark_step:
      co_return advance_high_watermark();
    case roll_step:
      co_return co_await roll();
    case flush_step:
      co_return co_await flush();
    case commit_step:
      co_return co_await commit();
    case truncate_step:
      co_return co_await truncate();
    case delete_records_step:
      co_return co_await delete_records();
    case retention_step:
      co_return co_await apply_retention();
    case clean_step:
      co_return co_await clean();
    case move_step:
      if (future_log_) co_return co_await copy_to_future_log();
      co_return co_await begin_move();
    case promote_step:
      co_return co_await promote();
    case clock_step:
      co_return advance_clock();
    case checkpoint_step:
      co_return write_checkpoint();
    case read_step:
      co_return co_await check_all();
  }
}

task<void> LogScenario::append() {
  protocol::BatchOptions options;
  options.codec = static_cast<protocol::Codec>(pick(3) == 0 ? pick(5) : 0);
  const int64_t kind = pick(4);
  if (kind > 1) {
    options.is_transactional = kind == 3;
    options.producer_id = ProducerId((kind == 3 ? first_transactional_id : first_idempotent_id) + pick(3));
    while (retired_producers_.contains(options.producer_id))
      options.producer_id = ProducerId(options.producer_id.value() + 3);
    const auto producers = model_.producers();
    const auto producer = producers.find(options.producer_id);
    options.producer_epoch = producer == producers.end() ? ProducerEpoch(0) : producer->second.epoch;
    options.base_sequence = producer == producers.end() ? 0 : producer->second.last_sequence + 1;
    const bool is_open = producer != producers.end() && producer->second.transaction_first_offset != no_offset;
    if (!is_open && producer != producers.end() && pick(12) == 0) {
      ++options.producer_epoch;
      options.base_sequence = 0;
    }
  }
  protocol::BatchBuilder builder(options);
  for (int64_t count = 1 + pick(4); count > 0; --count) {
    const std::string key = fmt::format("key-{}", pick(model_key_count));
    const std::string value = fmt::format("{}-{}", ++value_counter_, std::string(static_cast<size_t>(pick(30)), 'x'));
    const bool has_key = config_.is_compacted || kind == 0 || pick(3) == 0;
    builder.append(now_ms() - pick(1'000), has_key ? std::optional(as_bytes(key)) : std::nullopt,
                   pick(5) == 0 ? std::nullopt : std::optional(as_bytes(value)));
  }
  co_await write(builder.finish());
}

task<void> LogScenario::end_transaction() {
  std::vector<std::pair<ProducerId, ProducerEpoch>> open_transactions;
  for (const auto& [id, producer] : model_.producers())
    if (producer.transaction_first_offset != no_offset) open_transactions.emplace_back(id, producer.epoch);
  if (open_transactions.empty()) co_return;
  auto [id, epoch] = open_transactions[static_cast<size_t>(pick(std::ssize(open_transactions)))];
  const int version = 1 + static_cast<int>(pick(2));
  if (version == 2) ++epoch;  // transaction version 2 bumps the epoch with each marker (KIP-890)
  protocol::BatchBuilder builder(
      {.producer_id = id, .producer_epoch = epoch, .is_transactional = true, .is_control = true});
  builder.append(now_ms(), from_hex(pick(2) == 0 ? "00000001" : "00000000"), from_hex("000000000001"));
  co_await write(builder.finish(), AppendOrigin::coordinator, version);
}

task<void> LogScenario::write(Bytes batch, AppendOrigin origin, int transaction_version) {
  if (pick(20) == 0) ++leader_epoch_;
  in_progress_.batch = std::move(batch);
  LeaderAppend request{.records = in_progress_.batch,
                       .leader_epoch = LeaderEpoch(leader_epoch_),
                       .origin = origin,
                       .transaction_version = transaction_version};
  trace(fmt::format("append {} bytes at {}", in_progress_.batch.size(), model_.end_offset));
  const bool injects_write_error = node_.disk_faults.write_error > 0;
  const bool is_disk_full = !injects_write_error && fills_disk_ && pick(5) == 0;
  if (is_disk_full) node_.disk.capacity_bytes = node_.disk.used_bytes() + static_cast<uint64_t>(pick(300));
  const bool lacks_descriptors = !injects_write_error && !is_disk_full && fills_disk_ && pick(5) == 0;
  if (lacks_descriptors) node_.disk_faults.emfile_error = 0.9;
  const auto appended = co_await log_->append_as_leader(request);
  node_.disk.capacity_bytes = UINT64_MAX;
  node_.disk_faults.emfile_error = 0;
  if (is_disk_full && !appended) {
    trace("  disk full: " + appended.error().message);
    EXPECT_EQ(appended.error().io_error_number, ENOSPC);
    EXPECT_FALSE(log_->is_offline());
    // If the write fit but the following flush ran out of space, the batch is in the log although the append failed.
    if (log_->log_end_offset() == model_.end_offset || config_.flush_messages == INT64_MAX) co_return;
  } else if (lacks_descriptors && !appended) {
    trace("  out of file descriptors: " + appended.error().message);
    EXPECT_EQ(appended.error().io_error_number, EMFILE);
    EXPECT_FALSE(log_->is_offline());
    if (log_->log_end_offset() == model_.end_offset || config_.flush_messages == INT64_MAX) co_return;
  } else {
    if (!appended && injects_write_error) co_return;  // the batch may be partially or fully written
    EXPECT_TRUE(appended) << appended.error().message;
    if (!appended) co_return;
    EXPECT_FALSE(appended->is_duplicate);
    EXPECT_EQ(appended->first_offset, model_.end_offset);
  }
  ModelBatch written = decode_batches(in_progress_.batch).front();
  trace("  " + test::describe(written));
  if (appended) EXPECT_EQ(appended->last_offset, written.last_offset);
  model_.append(std::move(written));
  if (pick(4) != 0) advance_high_watermark();
}

// Retries a batch as if its response had been lost. The log must detect a retry of any of the producer's last five
// batches as a duplicate and return the original offsets.
task<void> LogScenario::retry() {
  const auto producers = model_.producers();
  std::vector<const ModelProducer*> candidates;
  for (const auto& [id, producer] : producers) {
    const ProducerEntry* entry = log_->producers().find(id);
    if (!producer.recent_batches.empty() && entry != nullptr && entry->epoch == producer.epoch && entry->has_batches())
      candidates.push_back(&producer);
  }
  if (candidates.empty()) co_return;
  const ModelProducer& producer = *candidates[static_cast<size_t>(pick(std::ssize(candidates)))];
  const auto index = static_cast<size_t>(pick(std::ssize(producer.recent_batches)));
  const auto from_original = std::span(producer.recent_batches).subspan(index);
  const ModelBatch& original = *from_original.front();
  // A producer whose state was dropped has restarted its sequence, so a sequence number may match two batches.
  const auto is_newer = [&original](const ModelBatch* later) { return later->base_sequence > original.base_sequence; };
  if (!std::ranges::all_of(from_original.subspan(1), is_newer)) co_return;
  protocol::BatchBuilder builder({.producer_id = original.producer_id,
                                  .producer_epoch = original.producer_epoch,
                                  .base_sequence = original.base_sequence,
                                  .is_transactional = original.is_transactional});
  for (Offset offset = original.base_offset; offset <= original.last_offset; offset = offset + 1)
    builder.append(now_ms(), as_bytes("key-0"), as_bytes("again"));
  Bytes batch = builder.finish();
  trace("retry of " + test::describe(original));
  const auto appended = co_await log_->append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(leader_epoch_)});
  // The log searches backward only as far as the sequences are consecutive. A power loss can leave a gap in them.
  const auto has_gap = [](const ModelBatch* a, const ModelBatch* b) {
    return a->last_sequence + 1 != b->base_sequence;
  };
  const bool precedes_gap = std::ranges::adjacent_find(from_original, has_gap) != from_original.end();
  const bool is_in_log = !config_.is_compacted && original.base_offset >= model_.start_offset && !precedes_gap;
  const bool must_be_duplicate = from_original.size() == 1 || original.base_offset >= batches_cached_from_ || is_in_log;
  if (must_be_duplicate || appended) {
    EXPECT_TRUE(appended) << appended.error().message;
    if (!appended) co_return;
    EXPECT_TRUE(appended->is_duplicate);
    EXPECT_EQ(appended->first_offset, original.base_offset);
    EXPECT_EQ(appended->last_offset, original.last_offset);
  } else {
    EXPECT_EQ(appended.error().code, protocol::ErrorCode::out_of_order_sequence_number) << appended.error().message;
  }
}

void LogScenario::advance_high_watermark() {
  Offset new_high_watermark = model_.end_offset;
  if (pick(4) == 0)  // advance to a random batch boundary
    for (const ModelBatch& batch : model_.batches)
      if (batch.next_offset() >= model_.high_watermark && pick(3) == 0) {
        new_high_watermark = batch.next_offset();
        break;
      }
  new_high_watermark = std::max(new_high_watermark, model_.high_watermark);
  model_.high_watermark = new_high_watermark;
  trace(fmt::format("high watermark {}", new_high_watermark));
  EXPECT_EQ(log_->update_high_watermark(new_high_watermark), new_high_watermark);
}

task<void> LogScenario::flush() {
  trace(fmt::format("flush at {}", model_.end_offset));
  EXPECT_TRUE(co_await log_->flush());
  EXPECT_EQ(log_->durable_end_offset(), model_.end_offset);
}

// Records become durable, but indexes and snapshots are not flushed.
task<void> LogScenario::commit() {
  trace(fmt::format("commit at {}", model_.end_offset));
  EXPECT_TRUE(co_await commit_log(disks_[current_dir_]->commits, *log_));
  EXPECT_EQ(log_->durable_end_offset(), model_.end_offset);
}

// Injects an I/O error into a write, flush or commit as the last action of a run. The error takes the log directory
// offline, unless the flush has nothing to sync.
task<void> LogScenario::inject_io_error() {
  const int64_t fault_kind = pick(3);
  trace(fault_kind == 0 ? "a write fails" : "a flush fails");
  if (fault_kind == 0) {
    node_.disk_faults.write_error = 1;
    co_await append();
    co_return;
  }
  node_.disk_faults.fail_next_syncs = 1;
  if (fault_kind == 1) {
    (void)co_await log_->flush();
  } else {
    (void)co_await commit_log(disks_[current_dir_]->commits, *log_);
  }
  node_.disk_faults.fail_next_syncs = 0;
}

void LogScenario::advance_clock() {
  const int64_t delta_ms = pick(4) == 0 ? pick(30'000) : pick(2'000);
  trace(fmt::format("advance clock by {} ms", delta_ms));
  node_.clock_offset_ms += delta_ms;
}

void LogScenario::write_checkpoint() {
  checkpoints_[static_cast<size_t>(current_dir_)] = {log_->recovery_point(), log_->log_start_offset()};
  trace(fmt::format("checkpoint: recovery point {}, log start offset {}", log_->recovery_point(),
                    log_->log_start_offset()));
}

}  // namespace moldau::storage::test
