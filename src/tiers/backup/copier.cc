#include "tiers/backup/copier.h"

#include "replicas/directories/unless_hung.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using runtime::task;

// The work may outlive the round if the disk hangs, so it owns the snapshot.
template <class Work>
static auto run_on_snapshot(replicas::ReplicaShard& shard, const ShardRound& round, PartitionId id, Work work)
    -> std::invoke_result_t<Work, LogSnapshot&> {
  using Task = std::invoke_result_t<Work, LogSnapshot&>;
  const std::shared_ptr<LogSnapshot> found = round.find_cut(id);
  if (found == nullptr) co_return fail(interrupted_error());
  const auto run = [](std::shared_ptr<LogSnapshot> snapshot, Work owned) -> Task {
    co_return co_await owned(*snapshot);
  };
  auto outcome = co_await replicas::unless_hung(shard.held_up_work, found->disk(), run(found, work));
  if (!outcome) co_return fail(storage::Error(protocol::ErrorCode::kafka_storage_error, "its leader's disk is hung"));
  co_return std::move(*outcome);
}

template <class Work>
auto Copier::on_snapshot(const CopyOrder& order, Work work) const -> std::invoke_result_t<Work, LogSnapshot&> {
  replicas::ReplicaShard& shard = context_.replicas.shard_of(order.topic_id, order.partition_index);
  const PartitionId id{order.topic_id, order.partition_index};
  return runtime::call_on(
      shard.shard, [this, &shard, id, work] { return run_on_snapshot(shard, rounds_.of(shard.shard), id, work); });
}

task<log_result<LogSnapshot::Chunk>> Copier::read(const CopyOrder& order, OffsetRange offsets) const {
  MOLDAU_CO_CHECK(log_result<>(outcome_));
  const uint32_t max_bytes = context_.options.pack_bytes();
  co_return co_await on_snapshot(
      order, [offsets, max_bytes](LogSnapshot& snapshot) { return snapshot.read(offsets, max_bytes); });
}

task<void> Copier::upload(Uuid id, Bytes bytes, runtime::Semaphore::Units) {
  if (!co_await context_.throttle(context_.copy_throttle, bytes.size())) cancel();
  if (!outcome_) co_return;
  const auto put = co_await context_.retrying_store->put(object_key(request_.history_id, id), std::move(bytes));
  if (!put) outcome_ = to_log_result(put);
}

task<void> Copier::close(OpenPack& pack) {
  if (pack.index < 0) co_return;
  runtime::Semaphore::Units slot = co_await upload_slots_.acquire();
  auto& description = response_.packs[static_cast<size_t>(std::exchange(pack.index, -1))];
  description.size_bytes = static_cast<uint32_t>(pack.bytes.size());
  uploads_.spawn(upload(description.pack_id, std::exchange(pack.bytes, {}), std::move(slot)));
}

task<void> Copier::add(Offset from, LogSnapshot::Chunk chunk, Age age, Extents& extents) {
  const auto size_bytes = static_cast<uint32_t>(chunk.batches.size());
  copied_bytes_ += size_bytes;
  extents.push_back({.from_offset = from.value(), .to_offset = chunk.to.value(), .pack_index = -1});
  if (size_bytes == 0) co_return;
  OpenPack own;
  const bool is_large = size_bytes >= context_.options.pack_bytes() / 2;
  OpenPack& pack = is_large ? own : open_packs_[static_cast<size_t>(age)];
  if (pack.bytes.size() + size_bytes > context_.options.pack_bytes()) co_await close(pack);
  if (pack.index < 0) {
    pack.index = static_cast<int32_t>(response_.packs.size());
    response_.packs.push_back({.pack_id = {request_.sequence, static_cast<int64_t>(context_.environment().random())}});
  }
  extents.back().pack_index = pack.index;
  extents.back().position = static_cast<uint32_t>(pack.bytes.size());
  extents.back().size_bytes = size_bytes;
  extents.back().crc = chunk.crc32c;
  if (pack.bytes.empty())
    pack.bytes = std::move(chunk.batches);
  else
    pack.bytes.insert(pack.bytes.end(), chunk.batches.begin(), chunk.batches.end());
  co_await close(own);
}

task<log_result<>> Copier::copy_range(const CopyOrder& order, OffsetRange offsets, Age age, Extents& extents) {
  Extents added;
  while (offsets.from < offsets.to) {
    MOLDAU_CO_TRY(LogSnapshot::Chunk chunk, co_await read(order, offsets));
    const Offset from = std::exchange(offsets.from, chunk.to);
    co_await add(from, std::move(chunk), age, added);
  }
  extents.insert(extents.end(), added.begin(), added.end());
  co_return log_result<>{};
}

task<log_result<bool>> Copier::has_been_cleaned(const CopyOrder& order) const {
  const OffsetRange offsets{Offset(order.check_from), Offset(order.new_from)};
  if (offsets.from >= offsets.to) co_return false;
  MOLDAU_CO_TRY(const int64_t size_bytes,
                co_await on_snapshot(order, [offsets](LogSnapshot& snapshot) { return snapshot.size_of(offsets); }));
  co_return size_bytes != order.check_bytes;
}

static bool has_sought_batch(const CopyOrder& order, ByteView batches) {
  if (order.sought_end < 0) return false;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    if ((*batch)->magic != 2) continue;
    const protocol::RecordBatchHeader header = protocol::read_batch_header((*batch)->bytes);
    if (header.next_offset() == Offset(order.sought_end)) return header.crc == order.sought_crc;
  }
  return false;
}

// A compacted log is copied in one round or not at all. A gap among its new records may have held a tombstone, so then
// the earlier records are copied again too.
task<log_result<>> Copier::copy_new_records(CopyOrder& order, PartitionCopy& copy) {
  MOLDAU_CO_TRY(const PartitionCut cut, co_await on_snapshot(order, [](LogSnapshot& snapshot) {
                  return runtime::ready(log_result<PartitionCut>(*snapshot.description()));
                }));
  const bool is_compacted = order.check_from >= 0;
  if (order.new_from < cut.local_start_offset) co_return fail(interrupted_error());
  bool needs_earlier = false;
  Extents extents;
  int64_t last_batch_crc = -1;
  log_result<> outcome;
  Offset next(order.new_from);
  while (next < Offset(cut.end_offset)) {
    log_result<LogSnapshot::Chunk> chunk =
        fail(storage::Error(protocol::ErrorCode::request_timed_out, "its backup is still catching up"));
    if (context_.now_us() < deadline_us_ || (is_compacted && !extents.empty()))
      chunk = co_await read(order, {next, Offset(cut.end_offset)});
    if (!chunk) {
      outcome = fail(std::move(chunk.error()));
      break;
    }
    if (extents.empty() && order.last_batch_crc >= 0 && chunk->previous_batch_crc >= 0)
      copy.has_diverged = chunk->previous_batch_crc != order.last_batch_crc;
    needs_earlier = needs_earlier || copy.has_diverged || (is_compacted && chunk->has_gaps);
    copy.has_sought_batch = copy.has_sought_batch || has_sought_batch(order, chunk->batches);
    last_batch_crc = chunk->last_batch_crc;
    const Offset from = std::exchange(next, chunk->to);
    co_await add(from, std::move(*chunk), Age::fresh, extents);
  }
  if (is_compacted && !outcome) co_return outcome;
  if (is_compacted && !needs_earlier) {
    MOLDAU_CO_TRY(needs_earlier, co_await has_been_cleaned(order));
  }
  if (needs_earlier) {
    if (order.first_offset < cut.local_start_offset) co_return fail(interrupted_error());
    MOLDAU_CO_CHECK(
        co_await copy_range(order, {Offset(order.first_offset), Offset(order.new_from)}, Age::merged, extents));
    order.rewrites.clear();
  }
  copy.extents = std::move(extents);
  copy.end_offset = next.value();
  copy.last_batch_crc = last_batch_crc;
  co_return outcome;
}

task<log_result<protocol::BackupRoundResponse>> Copier::run() {
  deadline_us_ = request_.rewrites_all ? INT64_MAX : context_.now_us() + context_.options.max_copy_ms * 1000;
  response_.copies.reserve(request_.orders.size());
  for (CopyOrder& order : request_.orders) {
    PartitionCopy& copy = response_.copies.emplace_back(PartitionCopy{
        .topic_id = order.topic_id, .partition_index = order.partition_index, .end_offset = order.new_from});
    if (const log_result<> copied = co_await copy_new_records(order, copy); !copied) copy.lack = copied.error().message;
  }
  // Rewrites can wait for a later round. If the log is corrupt, the extents that the store has are the better copy.
  const uint64_t max_bytes = 3 * copied_bytes_ + 4 * uint64_t{context_.options.pack_bytes()};
  for (size_t i = 0; i < request_.orders.size(); ++i) {
    PartitionCopy& copy = response_.copies[i];
    for (const auto& range : request_.orders[i].rewrites) {
      const bool has_time = request_.rewrites_all || (copied_bytes_ < max_bytes && context_.now_us() < deadline_us_);
      if (!has_time || !copy.lack.empty()) break;
      const OffsetRange offsets{Offset(range.from_offset), Offset(range.to_offset)};
      const Age age = range.is_old ? Age::old : Age::merged;
      const log_result<> copied = co_await copy_range(request_.orders[i], offsets, age, copy.extents);
      if (!copied && request_.rewrites_all) copy.lack = copied.error().message;
    }
  }
  for (OpenPack& pack : open_packs_) co_await close(pack);
  co_await uploads_.join();
  MOLDAU_CO_CHECK(std::move(outcome_));
  response_.is_done = true;
  co_return std::move(response_);
}

}  // namespace moldau::tiers
