#include "coordinators/log_replay.h"

#include "protocol/control_record.h"
#include "protocol/legacy_batch.h"
#include "storage/log/log_bytes.h"

namespace moldau::coordinators {

using protocol::ControlRecordType;
using protocol::ErrorCode;
using runtime::task;

// The read size is kept small, because a new leader loads all its partitions concurrently.
static constexpr uint32_t replay_read_bytes = 256 << 10;

static void replay_marker(const protocol::RecordBatchHeader& header, const protocol::Record& record,
                          ReplayTarget& target) {
  if (!record.key) return;
  const auto type = protocol::control_record_type(*record.key);
  if (type == ControlRecordType::commit || type == ControlRecordType::abort)
    target.replay_marker(header.producer_id.value(), type == ControlRecordType::commit);
}

static uint64_t replay_batch(ByteView batch, ReplayTarget& target) {
  uint64_t count = 0;
  protocol::RecordIterator records(batch);
  const protocol::RecordBatchHeader& header = records.header();
  const int64_t producer_id = header.is_transactional() ? header.producer_id.value() : -1;
  while (true) {
    const auto record = records.next();
    if (!record || *record == nullptr) break;
    ++count;
    if (header.is_control())
      replay_marker(header, **record, target);
    else if ((*record)->key)
      target.replay(*(*record)->key, (*record)->value, producer_id);
  }
  return count;
}

task<storage::log_result<LogReplayResult>> replay_log(const replicas::Partition& partition, ReplayTarget& target,
                                                      const runtime::StopToken& stop) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  LogReplayResult replayed{.end = log->log_end_offset()};
  Offset next = log->log_start_offset();
  bool is_committed = true;
  Bytes buffer;
  while (next < replayed.end && !stop.is_stopping()) {
    MOLDAU_CO_CHECK(co_await storage::read_log_bytes(*log, next, replay_read_bytes, buffer));
    if (stop.is_stopping()) break;
    if (buffer.empty()) break;  // compaction has removed the last records
    const Offset before = next;
    protocol::BatchCursor batches(buffer);
    while (true) {
      if (runtime::Shard::current().should_yield()) co_await runtime::yield();  // decompressing batches can be slow
      if (stop.is_stopping()) co_return replayed;
      const auto batch = batches.next();
      if (!batch) co_return fail(storage::Error(ErrorCode::corrupt_message, batch.error().message));
      if (!*batch) break;
      next = protocol::read_header_any_magic((*batch)->bytes).next_offset();
      if (is_committed && next > log->high_watermark()) {
        is_committed = false;
        target.begin_uncommitted();
      }
      if ((*batch)->magic == 2)
        replayed.records += replay_batch((*batch)->bytes, target);
      else if (const auto converted =
                   protocol::convert_legacy_batch((*batch)->bytes, log->environment().memory_plan().max_batch_bytes))
        replayed.records += replay_batch(*converted, target);
      else
        co_return fail(storage::Error(ErrorCode::corrupt_message,
                                      fmt::format("cannot convert the legacy batch that ends before offset {}: {}",
                                                  next, converted.error().message)));
    }
    if (next == before)
      co_return fail(storage::Error(ErrorCode::corrupt_message, fmt::format("no complete batch at offset {}", next)));
    co_await runtime::yield();
  }
  co_return replayed;
}

}  // namespace moldau::coordinators
