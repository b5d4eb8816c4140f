// The append path: validates incoming batches, assigns offsets, writes them, and updates the dependent state.
#include <cmath>

#include "base/assert.h"
#include "base/events.h"
#include "protocol/legacy_batch.h"
#include "protocol/topic_name.h"
#include "storage/log/leader_validator.h"
#include "storage/log/log.h"
#include "storage/log/manifest.h"
#include "storage/producers/prepared_append.h"

namespace moldau::storage {

using protocol::ErrorCode;
using protocol::RecordBatchHeader;
using runtime::task;

namespace {

Error corrupt_message_error(std::string message) { return Error(ErrorCode::corrupt_message, std::move(message)); }

// Extracts the single batch of a client or coordinator append. A trailing partial batch is ignored, as in Kafka.
log_result<MutableByteView> extract_single_batch(MutableByteView records) {
  protocol::BatchCursor cursor(records);
  const auto first = cursor.next();
  if (!first) return fail(corrupt_message_error(first.error().message));
  if (!*first) return fail(corrupt_message_error("the records contain no complete batch"));
  if ((*first)->magic != 2)
    return fail(Error(ErrorCode::invalid_record, fmt::format("magic {} is not supported for writes", (*first)->magic)));
  const size_t size_bytes = (*first)->bytes.size();
  const auto second = cursor.next();
  if (!second || *second)
    return fail(Error(ErrorCode::invalid_record, "expected exactly one record batch but found more"));
  return records.first(size_bytes);
}

// Parses and validates batches whose offsets a leader has already assigned. A trailing partial batch is dropped.
log_result<> parse_batches(ByteView records, AppendOrigin origin, LeaderEpoch epoch, PreparedAppend& into) {
  protocol::BatchCursor cursor(records);
  size_t valid_bytes = 0;
  while (true) {
    const auto next = cursor.next();
    if (!next) return fail(corrupt_message_error(next.error().message));
    if (!*next) break;
    const ByteView bytes = (*next)->bytes;
    // A leader may still store and replicate v0 and v1 messages. The metadata log has only ever used magic 2.
    if ((*next)->magic != 2 && origin != AppendOrigin::replication)
      return fail(
          Error(ErrorCode::invalid_record, fmt::format("magic {} is not supported for writes", (*next)->magic)));
    const RecordBatchHeader header = protocol::read_header_any_magic(bytes);
    if (origin == AppendOrigin::raft_leader && header.leader_epoch != epoch)
      return fail(Error(
          ErrorCode::invalid_record,
          fmt::format("batch has leader epoch {}, but the current leader epoch is {}", header.leader_epoch, epoch)));
    // This batch was written in a leader epoch that the follower has not seen yet, so the logs may have diverged. Stop
    // here; the remaining batches will be fetched again.
    if (origin == AppendOrigin::replication && header.leader_epoch > epoch) break;
    if (!protocol::is_crc_valid_any_magic(bytes))
      return fail(
          corrupt_message_error(fmt::format("checksum mismatch in the batch at offset {}", header.base_offset)));
    if (!into.headers.empty() && header.last_offset() <= into.headers.back().last_offset())
      return fail(Error(
          ErrorCode::unknown_server_error,
          fmt::format("out-of-order offsets: {} follows {}", header.last_offset(), into.headers.back().last_offset())));
    into.headers.push_back(header);
    into.max_timestamp_ms = std::max(into.max_timestamp_ms, header.max_timestamp_ms);
    valid_bytes = cursor.position();
  }
  into.batches = into.headers;
  into.bytes = records.first(valid_bytes);
  if (into.headers.empty()) return {};
  into.first_offset = into.headers.front().base_offset;
  into.last_offset = into.headers.back().last_offset();
  return {};
}

// Admission checks for a batch from an unknown producer.
log_result<> admit_producer(const LeaderAppend& append, const RecordBatchHeader& header,
                            runtime::Environment& environment) {
  if (append.needs_known_producer)
    return fail(
        Error(ErrorCode::out_of_order_sequence_number,
              fmt::format("out-of-order sequence for producer {}: the batch before sequence {} was not appended",
                          header.producer_id, header.base_sequence)));
  // NOT_ENOUGH_REPLICAS is used because all producer clients treat it as retriable.
  if (append.origin == AppendOrigin::client && environment.memory_alarm() >= AlarmLevel::no_new_ids)
    return fail(Error(ErrorCode::not_enough_replicas, "the broker rejects new producers during a memory alarm"));
  return {};
}

}  // namespace

task<log_result<AppendInfo>> Log::append_as_leader(LeaderAppend append) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  // Uploads free disk space, and they must be recorded first.
  if (append.origin == AppendOrigin::client && topic() != protocol::remote_log_metadata_topic &&
      !state_.options.health->try_reserve_space(static_cast<int64_t>(append.records.size())))
    co_return fail(state_.options.health->full_error());
  MutableByteView batch = append.records;
  if (append.origin != AppendOrigin::raft_leader) {
    MOLDAU_CO_TRY(batch, extract_single_batch(append.records));
  }
  log_result<AppendInfo> info;
  {
    const CheckedLockGuard lock(*this, co_await mutex_.lock());
    // Check before validation modifies the batch, because the append may be retried on another log.
    if (is_closed_) co_return fail(closed_error());
    if (log_end_.offset.value() >= INT64_MAX - INT32_MAX)  // one more batch could overflow the log end offset
      co_return fail(
          Error(ErrorCode::unknown_server_error, fmt::format("{}-{} has run out of offsets", topic(), partition())));
    PreparedAppend prepared;
    prepared.leader_epoch = append.leader_epoch;
    prepared.first_own_epoch = append.first_own_epoch;
    prepared.accepts_gap_after_mirrored = append.follows_failover && !append.needs_known_producer;
    if (append.origin == AppendOrigin::raft_leader) {
      MOLDAU_CO_CHECK(parse_batches(batch, append.origin, append.leader_epoch, prepared));
    } else {
      const RecordBatchHeader header = protocol::read_batch_header(batch);
      if (header.has_producer_id() && state_.producers.find(header.producer_id) == nullptr)
        MOLDAU_CO_CHECK(admit_producer(append, header, *state_.options.environment));
      const LeaderValidator validator(batch, append, config(), log_end_.offset, now_ms(),
                                      state_.options.environment->memory_plan().max_batch_bytes);
      // One request may have thousands of small compressed batches that each take a millisecond to validate, so offload
      // even small batches once this event loop iteration has run too long.
      const bool should_offload = validator.uses_codec() && runtime::Shard::current().should_yield();
      auto validation = should_offload ? std::nullopt : validator.validate_if_small();
      // While validation runs on another thread, the shard keeps serving its other partitions. Appends to this
      // partition block on the mutex, so the validation inputs cannot change.
      if (!validation) co_await state_.options.environment->run_off_shard([&] { validation = validator.validate(); });
      if (!*validation) co_return fail(Error(std::move((*validation).error())));
      validator.prepare_append(std::move(**validation), prepared);
    }
    if (prepared.batches.empty()) co_return AppendInfo{.log_start_offset = log_start_offset()};
    info =
        co_await write_prepared(lock, prepared, append.origin, append.verification_guard, append.transaction_version);
  }
  if (info && needs_flush_now()) {
    MOLDAU_CO_CHECK(co_await flush());
  }
  co_return info;
}

task<log_result<AppendInfo>> Log::append_as_follower(ByteView records, LeaderEpoch leader_epoch) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  log_result<AppendInfo> info;
  {
    PreparedAppend prepared;
    prepared.leader_epoch = leader_epoch;
    MOLDAU_CO_CHECK(parse_batches(records, AppendOrigin::replication, leader_epoch, prepared));
    if (prepared.batches.empty()) co_return AppendInfo{.log_start_offset = log_start_offset()};
    const CheckedLockGuard lock(*this, co_await mutex_.lock());
    info = co_await write_prepared(lock, prepared, AppendOrigin::replication, 0, -1);
  }
  if (info && needs_flush_now()) MOLDAU_CO_CHECK(co_await flush());
  co_return info;
}

task<log_result<>> Log::update_leader_epochs(const LockGuard& lock, const PreparedAppend& prepared) {
  bool has_epoch_regressed = false;
  for (const RecordBatchHeader& batch : prepared.batches) {
    has_epoch_regressed = has_epoch_regressed || state_.epochs.epoch_of(batch.base_offset - 1) > batch.leader_epoch;
    if (batch.leader_epoch > no_leader_epoch && state_.epochs.assign(batch.leader_epoch, batch.base_offset))
      state_.epochs_changed = true;
  }
  // A lower leader epoch means that the existing records came from another cluster. Their epochs were just dropped from
  // the leader epoch history, so those records can no longer be validated against the history.
  if (has_epoch_regressed) {
    for (const auto& [base, segment] : state_.segments) segment->layout().is_dense = false;
    co_await state_.write_manifest(lock);
  }
  if (!state_.epochs_changed) co_return log_result<>{};
  co_return co_await state_.write_epochs(lock);
}

// Batches replicated from a compacted log can have offset gaps. The segment manifest must record that the segment has
// gaps before the batches are written; otherwise recovery would mistake the gaps for corruption.
task<> Log::record_offset_gaps(const LockGuard& lock, const PreparedAppend& prepared) {
  SegmentLayout layout = active().layout();
  layout.header_crc = 0;
  for (const RecordBatchHeader& batch : prepared.batches) layout.add(batch);
  if (layout.is_dense == active().layout().is_dense) co_return;
  active().layout().is_dense = false;
  co_await state_.write_manifest(lock);
}

// A new leader may be elected while a mutation is suspended. Without this check, stale records would interleave with
// the new leader's.
log_result<> Log::check_leader_epoch(LeaderEpoch epoch) const {
  if (epoch >= leader_epoch_) return {};
  return fail(Error(ErrorCode::not_leader_or_follower, fmt::format("{}-{} is in leader epoch {}; epoch {} is fenced",
                                                                   topic(), partition(), leader_epoch_, epoch)));
}

task<log_result<AppendInfo>> Log::write_prepared(const LockGuard& lock, PreparedAppend& prepared, AppendOrigin origin,
                                                 uint64_t guard, int transaction_version) {
  if (is_closed_) co_return fail(closed_error());
  MOLDAU_CO_CHECK(check_leader_epoch(prepared.leader_epoch));
  if (pending_truncation_ != TruncationStep::none) {
    if (auto finished = co_await finish_truncation(lock); !finished)
      co_return fail(handle_error(std::move(finished.error())));
  }
  if (prepared.first_offset < log_end_.offset)
    co_return fail(Error(ErrorCode::unknown_server_error,
                         fmt::format("offset {} is below the log end offset of {}-{} ({})", prepared.first_offset,
                                     topic(), partition(), log_end_.offset)));
  if (state_.epochs_changed || !state_.epochs.latest() ||
      state_.epochs.latest()->epoch != prepared.batches.back().leader_epoch) {
    if (auto epochs_updated = co_await update_leader_epochs(lock, prepared); !epochs_updated)
      co_return fail(handle_error(std::move(epochs_updated.error())));
  }
  const auto size_bytes = static_cast<uint32_t>(prepared.bytes.size());
  if (size_bytes > config().segment_bytes)
    co_return fail(Error(ErrorCode::record_list_too_large,
                         fmt::format("batch size of {} bytes exceeds the segment size of {}-{}, {} (segment.bytes)",
                                     size_bytes, topic(), partition(), config().segment_bytes)));
  const Segment::RollParams roll_params{now_ms(), prepared.max_timestamp_ms, prepared.last_offset, size_bytes};
  auto should_roll = co_await active().should_roll(roll_params, config());
  if (!should_roll) co_return fail(handle_error(std::move(should_roll.error())));
  if (*should_roll) {
    if (auto rolled = co_await roll(lock, prepared.first_offset); !rolled)
      co_return fail(handle_error(std::move(rolled.error())));
  }
  if (origin == AppendOrigin::client && may_duplicate_evicted_batch(prepared.batches.front()))
    MOLDAU_CO_CHECK(co_await reload_producer_batches(lock, prepared.batches.front().producer_id));
  MOLDAU_CO_CHECK(check_producers(prepared, origin, guard, transaction_version));
  if (prepared.duplicate_of && prepared.first_own_epoch != no_leader_epoch)
    MOLDAU_CO_CHECK(co_await check_same_records(lock, prepared));

  AppendInfo info;
  info.first_offset = prepared.first_offset;
  info.last_offset = prepared.last_offset;
  info.max_timestamp_ms = prepared.max_timestamp_ms;
  info.log_append_time_ms = prepared.log_append_time_ms;
  info.log_start_offset = log_start_offset();
  info.last_leader_epoch = prepared.batches.back().leader_epoch;
  if (prepared.duplicate_of) {
    info.is_duplicate = true;
    info.first_offset = prepared.duplicate_of->first_offset();
    info.last_offset = prepared.duplicate_of->last_offset;
    info.log_append_time_ms = prepared.duplicate_of->timestamp_ms;
    co_return info;
  }

  if (prepared.batches.size() > 1 || prepared.first_offset != active().layout().end_offset)
    co_await record_offset_gaps(lock, prepared);
  MOLDAU_CO_CHECK(check_leader_epoch(prepared.leader_epoch));
  reverify_if_needed(state_.segments.rbegin()->second);
  if (origin == AppendOrigin::client)
    events::emit(
        events::LeaderAppends{topic(), partition(), prepared.first_offset.value(), prepared.last_offset.value()});
  Segment& segment = active();
  const ByteView parts[] = {prepared.bytes};
  if (auto written = co_await segment.append(parts, prepared.batches, config()); !written) {
    const Error error = handle_error(std::move(written.error()));
    // The failed append has truncated its partial write; sync that truncation. If the partial write reappeared after a
    // power loss, recovery would treat it as a torn tail and drop all later segments.
    if (!is_offline()) MOLDAU_CO_CHECK(co_await sync_active_segment(lock));
    co_return fail(error);
  }
  segment.record_own_append(segment.size_bytes() - static_cast<uint32_t>(prepared.bytes.size()), now_ms());
  if (persist_end_offset_) co_await state_.record_end_offset(lock, prepared.last_offset + 1);
  if (journal_.new_bytes) copy_for_journal(prepared.bytes);
  info.size_bytes = size_bytes;
  const TailCache::Handle previous = last_cached_batch_;
  set_log_end(prepared.last_offset + 1);
  if (tail_cache_ != nullptr && origin != AppendOrigin::replication)
    last_cached_batch_ =
        tail_cache_->add(previous, prepared.bytes, prepared.first_offset, log_end_.offset, roll_params.now_ms);
  for (const ProducerAppend& producer : prepared.producers) state_.producers.apply(producer, expiry_now_ms());
  for (const CompletedTransaction& completed : prepared.completed_transactions) {
    if (completed.is_aborted) {
      const AbortedTransaction aborted{completed.producer_id, completed.first_offset, completed.last_offset,
                                       state_.producers.last_stable_offset(completed)};
      co_await segment.append_aborted(aborted);
    }
    state_.producers.complete(completed);
  }
  state_.producers.set_end_offset(log_end_.offset);
  update_first_unstable_offset();
  for (const RecordBatchHeader& batch : prepared.batches) state_.producers.add_replay_cost(batch);
  if (state_.producers.is_snapshot_due()) {
    co_await record_aborts_in_manifest(state_, lock);
    co_await state_.producers.write_interim_snapshot(lock);
  }
  co_return info;
}

log_result<> Log::check_producers(PreparedAppend& prepared, AppendOrigin origin, uint64_t guard,
                                  int transaction_version) {
  ByteView rest = prepared.bytes;
  for (const RecordBatchHeader& batch : prepared.batches) {
    const ByteView bytes = rest.first(batch.size_bytes());
    rest = rest.subspan(batch.size_bytes());
    if (!batch.has_producer_id()) continue;
    const ProducerEntry* entry = state_.producers.find(batch.producer_id);
    // KIP-98: a retry of a recent batch is not appended again; the producer receives the original offsets.
    if (origin == AppendOrigin::client && entry != nullptr) {
      const BatchMetadata* duplicate =
          entry->find_duplicate(batch.producer_epoch, batch.base_sequence, batch.last_sequence());
      if (duplicate != nullptr) {
        prepared.duplicate_of = *duplicate;
        return {};
      }
    }
    if ((origin == AppendOrigin::client || origin == AppendOrigin::coordinator) && batch.is_transactional() &&
        !state_.producers.has_ongoing_transaction(batch.producer_id, batch.producer_epoch)) {
      if (entry != nullptr && batch.producer_epoch < entry->epoch)
        return fail(Error(ErrorCode::invalid_producer_epoch,
                          fmt::format("producer {} has epoch {}, which is lower than the last seen epoch {}",
                                      batch.producer_id, batch.producer_epoch, entry->epoch)));
      // KIP-890: a late batch must not open a transaction that the coordinator is unaware of. No marker would ever end
      // this hanging transaction, so the last stable offset could not advance.
      if (state_.producers.config().verify_transactions && !batch.is_control() &&
          !state_.producers.is_verified(batch.producer_id, guard))
        return fail(
            Error(ErrorCode::invalid_txn_state, "the batch is not part of an ongoing transaction on this partition"));
    }
    ProducerAppend* producer = nullptr;
    for (ProducerAppend& candidate : prepared.producers)
      if (candidate.producer_id == batch.producer_id) producer = &candidate;
    if (producer == nullptr)
      producer = &prepared.producers.emplace_back(state_.producers.prepare(batch.producer_id, origin));
    producer->accepts_gap = prepared.accepts_gap_after_mirrored && entry != nullptr &&
                            state_.epochs.epoch_of(entry->last_data_offset()) < prepared.first_own_epoch;
    MOLDAU_TRY(const auto completed, apply_producer_batch(*producer, batch, bytes, transaction_version));
    if (completed) prepared.completed_transactions.push_back(*completed);
    if (batch.is_transactional()) state_.producers.clear_verification(batch.producer_id);
  }
  return {};
}

uint64_t Log::start_verification(ProducerId id, int32_t sequence, ProducerEpoch epoch, bool supports_epoch_bump) {
  return state_.producers.start_verification(id, sequence, epoch, supports_epoch_bump, now_ms());
}

}  // namespace moldau::storage
