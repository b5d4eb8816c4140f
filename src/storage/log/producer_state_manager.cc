#include "storage/log/producer_state_manager.h"

#include <algorithm>
#include <cerrno>
#include <map>

#include "base/crc32c.h"
#include "base/log.h"
#include "storage/batch_verifier.h"
#include "storage/producers/prepared_append.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

static constexpr uint64_t replay_block_bytes = 4096;
static constexpr uint64_t verify_block_bytes = 64 * 1024;

task<log_result<>> ProducerStateManager::write_snapshot(const LockGuard& lock, bool sync) {
  const Offset offset = end_offset();
  // Skip the write if the latest snapshot is up to date. Without any snapshot file, last_snapshot_offset_ is merely the
  // log start offset, so a snapshot is still needed to preserve producers whose records were deleted.
  if (offset <= last_snapshot_offset_ && (!snapshots_.empty() || is_empty())) co_return log_result<>{};
  // Recovery after a process crash rebuilds the transaction index only from the snapshot offset onward
  // (log_tail_recovery.cc), so earlier index entries must be written before the snapshot.
  if (!segments_.empty()) {
    Segment& active = *segments_.rbegin()->second;
    if (active.transaction_index().has_unwritten())
      MOLDAU_CO_CHECK(co_await active.transaction_index().prepare_flush(active.path(FileKind::transaction_index)));
  }
  const std::string path = snapshot_path(offset);
  const Bytes contents = encode_snapshot(*this);
  const ByteView parts[] = {contents};
  MOLDAU_CO_TRY(const FilePtr file, co_await options_.open_files->open(path, runtime::OpenMode::truncate));
  if (const auto written = co_await file->write_at(0, parts); !written) {
    (void)co_await files().remove(path);  // a torn snapshot only wastes space on a full disk
    co_return fail(Error(written.error()));
  }
  if (sync) MOLDAU_CO_CHECK(co_await file->sync());
  const auto it = std::ranges::lower_bound(snapshots_, offset);
  if (it == snapshots_.end() || *it != offset) snapshots_.insert(it, offset);
  last_snapshot_offset_ = offset;
  latest_snapshot_digest_ = {offset, crc32c(contents)};
  replay_cost_since_snapshot_ = 0;
  if (const Offset interim = std::exchange(interim_snapshot_offset_, no_offset);
      interim != no_offset && !segments_.contains(interim))
    MOLDAU_CO_CHECK(co_await remove_snapshot(lock, interim));
  co_return log_result<>{};
}

// A replay reads only the header of each batch, which costs at most one block per batch.
void ProducerStateManager::add_replay_cost(const protocol::RecordBatchHeader& batch) {
  replay_cost_since_snapshot_ += std::min<uint64_t>(batch.size_bytes(), replay_block_bytes);
}

// Snapshots grow with the number of producers, so write them less often when there are many.
bool ProducerStateManager::is_snapshot_due() const {
  return replay_cost_since_snapshot_ >= std::max<uint64_t>(options_.replay_limit_bytes, producer_count() * 1024);
}

task<> ProducerStateManager::write_interim_snapshot(const LockGuard& lock) {
  const Offset before = last_snapshot_offset_;
  const auto written = co_await write_snapshot(lock, false);
  if (written && last_snapshot_offset_ != before) interim_snapshot_offset_ = last_snapshot_offset_;
  replay_cost_since_snapshot_ = 0;  // a failed snapshot is retried later
  if (written) co_return;
  options_.health->handle_error(written.error());
  log_warning("{}: cannot write a producer snapshot at offset {}: {}", options_.directory, end_offset(),
              written.error().message);
}

// A power loss can tear a snapshot that recovery does not read, because a later one exists. A tiered log needs one even
// where it had none: the snapshots that are uploaded say which transactions are open.
task<log_result<>> ProducerStateManager::repair_snapshot(const LockGuard&, Offset offset) {
  const bool exists = std::ranges::binary_search(snapshots_, offset);
  if (!exists && !options_.config.is_tiered) co_return log_result<>{};
  if (const auto contents = co_await runtime::read_file(files(), snapshot_path(offset));
      exists && contents && decode_snapshot(*contents))
    co_return log_result<>{};
  auto rebuilt = co_await snapshot_at(offset);
  if (!rebuilt && rebuilt.error().code == protocol::ErrorCode::corrupt_message)
    co_return log_result<>{};  // corrupt records must not prevent their own deletion
  MOLDAU_CO_TRY(Bytes contents, std::move(rebuilt));
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(files(), snapshot_path(offset), std::move(contents)));
  if (!exists) snapshots_.insert(std::ranges::lower_bound(snapshots_, offset), offset);
  co_return log_result<>{};
}

task<log_result<>> ProducerStateManager::persist_before_deletion(const LockGuard& lock, Offset first_retained_offset) {
  if (is_empty()) co_return log_result<>{};
  if (segments_.begin()->first < first_retained_offset)
    MOLDAU_CO_CHECK(co_await repair_snapshot(lock, first_retained_offset));
  if (snapshots_.empty() || snapshots_.back() < first_retained_offset)
    MOLDAU_CO_CHECK(co_await write_snapshot(lock, false));
  const auto kept = std::ranges::lower_bound(snapshots_, first_retained_offset);
  if (kept == snapshots_.end()) co_return log_result<>{};
  // A power loss during the deletion may leave any of the segments as the first one, so each needs its snapshot.
  const std::vector<Offset> offsets(snapshots_.begin(), std::next(kept));
  for (const Offset offset : offsets) {
    const auto file = co_await options_.open_files->open(snapshot_path(offset), runtime::OpenMode::read_write);
    if (!file && offset < first_retained_offset && file.error().error_number == ENOENT) continue;
    if (!file) co_return fail(Error(file.error()));
    MOLDAU_CO_CHECK(co_await (*file)->sync());
  }
  MOLDAU_CO_CHECK(co_await files().sync_directory(options_.directory));
  co_return log_result<>{};
}

bool ProducerStateManager::unregister_snapshot(Offset offset) {
  if (interim_snapshot_offset_ == offset) interim_snapshot_offset_ = no_offset;  // a new snapshot may reuse the offset
  return std::erase(snapshots_, offset) > 0;
}

task<log_result<>> ProducerStateManager::remove_snapshot(const LockGuard&, Offset offset) {
  unregister_snapshot(offset);
  const auto removed = co_await files().remove(snapshot_path(offset));
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  co_return log_result<>{};
}

task<log_result<std::vector<std::string>>> ProducerStateManager::delete_snapshots_of(
    const LockGuard&, const std::vector<SegmentPtr>& segments) {
  std::vector<std::string> deleted;
  for (const SegmentPtr& segment : segments) {
    const Offset base = segment->base_offset();
    if (!unregister_snapshot(base)) continue;
    std::string to = file_path(options_.directory, base, FileKind::producer_snapshot, FileStage::deleted);
    const auto renamed = co_await files().rename(snapshot_path(base), to);
    if (!renamed && renamed.error().error_number != ENOENT) co_return fail(Error(renamed.error()));
    deleted.push_back(std::move(to));
  }
  co_return deleted;
}

void ProducerStateManager::advance_log_start(const LockGuard&, Offset offset) {
  on_log_start_advanced(offset);
  last_snapshot_offset_ = snapshots_.empty() ? offset : snapshots_.back();
}

task<log_result<>> ProducerStateManager::truncate_fully_and_start_at(const LockGuard& lock, Offset offset) {
  const std::vector<Offset> snapshot_offsets = snapshots_;
  for (const Offset snapshot : snapshot_offsets) MOLDAU_CO_CHECK(co_await remove_snapshot(lock, snapshot));
  clear(offset);
  last_snapshot_offset_ = offset;
  co_return log_result<>{};
}

task<log_result<Bytes>> ProducerStateManager::snapshot_at(Offset offset) const {
  MOLDAU_ASSERT(!segments_.empty());
  ProducerStateManager scratch(options_, segments_);
  Offset replay_from = segments_.begin()->first;
  for (const Offset candidate : std::vector(snapshots_.rbegin(), snapshots_.rend())) {
    if (candidate > offset || candidate < replay_from) continue;
    const auto contents = co_await runtime::read_file(files(), snapshot_path(candidate));
    if (!contents && contents.error().error_number != ENOENT) co_return fail(Error(contents.error()));
    const auto decoded = decode_snapshot(contents ? ByteView(*contents) : ByteView());
    if (!decoded) continue;
    for (SnapshotProducer producer : *decoded) {
      MOLDAU_CO_CHECK(co_await scratch.close_transaction_if_compacted(producer.entry));
      scratch.load(producer.id, producer.entry);
    }
    replay_from = candidate;
    break;
  }
  if (replay_from < offset) {
    runtime::Mutex scratch_mutex;
    const LockGuard lock = co_await scratch_mutex.lock();
    for (const SegmentPtr& segment : segments_between(segments_, replay_from, offset)) {
      const Offset from = std::max(segment->base_offset(), replay_from);
      scratch.set_end_offset(from);
      MOLDAU_CO_CHECK(co_await scratch.replay(lock, segment, from, offset));
    }
  }
  co_return encode_snapshot(scratch);
}

task<log_result<>> ProducerStateManager::import_snapshot(const LockGuard&, Offset offset, Bytes contents) {
  MOLDAU_ASSERT(snapshots_.empty());
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(files(), snapshot_path(offset), std::move(contents)));
  snapshots_.push_back(offset);
  co_return log_result<>{};
}

task<log_result<>> ProducerStateManager::copy_from(const LockGuard& lock, const ProducerState& other, Offset end) {
  ProducerState::operator=(other);
  set_end_offset(end);
  if (end == Offset(0)) co_return log_result<>{};
  last_snapshot_offset_ = no_offset;
  MOLDAU_CO_CHECK(co_await write_snapshot(lock, true));
  MOLDAU_CO_CHECK(co_await files().sync_directory(options_.directory));
  co_return log_result<>{};
}

// Verifies the segment's batches starting at offset `from`; all must end below `limit`. Fails with corrupt_message.
// Replay reads only batch headers, and replaying a corrupt header does harm even after the batch is repaired: a
// transaction whose start was missed is never indexed as aborted.
static task<log_result<>> verify_from(SegmentPtr segment, Offset from, Offset limit) {
  const auto corruption_error = [&](const std::string& reason) {
    return fail(
        Error(protocol::ErrorCode::corrupt_message, fmt::format("{}: {}", segment->path(FileKind::log), reason)));
  };
  for (const CorruptRange& range : segment->integrity().corrupt_ranges())
    if (range.end_offset > from) co_return corruption_error(range.reason);
  MOLDAU_CO_TRY(const std::optional<BatchLocation> begin, co_await segment->find(from));
  if (!begin) co_return log_result<>{};
  MOLDAU_CO_TRY(const FilePtr file, co_await segment->log_file());
  const uint32_t size = segment->size_bytes();
  const bool is_dense = segment->layout().is_dense;
  const LeaderEpochs no_epochs;  // empty, because producer state does not depend on leader epochs
  BatchVerifier verifier({.start_position = begin->position,
                          .stop_position = size,
                          .file_size = size,
                          .min_offset = is_dense ? from : segment->base_offset(),
                          .offset_limit = limit,
                          .epochs = is_dense ? &no_epochs : nullptr});
  Bytes block;
  do {
    block.resize(std::min(verify_block_bytes, size - verifier.consumed_end()));
    const auto read = co_await file->read_at(verifier.consumed_end(), block);
    if (!read && read.error().error_number == EIO) co_return corruption_error(read.error().message());
    if (!read) co_return fail(Error(read.error()));
    block.resize(*read);
  } while (!block.empty() && verifier.consume(block));
  verifier.finish();
  if (verifier.is_corrupt()) co_return corruption_error(verifier.corruption());
  co_return log_result<>{};
}

// Whether no batch ends at `last_offset`. A lookup trusts the headers that it passes, so a miss must be verified.
static task<log_result<bool>> lacks_batch(SegmentPtr segment, Offset last_offset, Offset limit) {
  MOLDAU_CO_TRY(const std::optional<BatchLocation> found, co_await segment->find(last_offset));
  if (found && found->last_offset == last_offset) co_return false;
  MOLDAU_CO_CHECK(co_await verify_from(segment, segment->base_offset(), limit));
  co_return true;
}

// Closes a transaction that is open in the snapshot but whose last batch is no longer in the log. Compaction never
// touches an open transaction, so this transaction completed after the snapshot, and its marker may have been compacted
// away too. Replay would then never complete the transaction, and read_committed consumers would block forever.
task<log_result<>> ProducerStateManager::close_transaction_if_compacted(ProducerEntry& entry) {
  if (entry.transaction_first_offset == no_offset) co_return log_result<>{};
  const SegmentPtr segment = floor_segment(segments_, entry.last_data_offset());
  // The batch is in remote storage, and an abort marker that follows must still reach the transaction index.
  if (segment == nullptr && options_.config.is_tiered) co_return log_result<>{};
  if (segment != nullptr) {
    const SegmentPtr next = higher_segment(segments_, segment->base_offset());
    const Offset limit = next == nullptr ? Offset(INT64_MAX) : next->base_offset();
    auto is_absent = co_await lacks_batch(segment, entry.last_data_offset(), limit);
    // A batch that cannot be found because of corruption may still exist, so leave the transaction open.
    if (!is_absent && is_absent.error().code != protocol::ErrorCode::corrupt_message)
      co_return fail(std::move(is_absent.error()));
    if (!is_absent.value_or(false)) co_return log_result<>{};
  }
  entry.transaction_first_offset = no_offset;
  co_return log_result<>{};
}

task<log_result<>> ProducerStateManager::close_compacted_transactions(const LockGuard&) {
  std::vector<std::pair<ProducerId, ProducerEntry>> open;
  for (const auto& [id, entry] : producers())
    if (entry.transaction_first_offset != no_offset && floor_segment(segments_, entry.last_data_offset()) != nullptr)
      open.emplace_back(id, entry);
  for (auto& [id, entry] : open) {
    MOLDAU_CO_CHECK(co_await close_transaction_if_compacted(entry));
    if (entry.transaction_first_offset == no_offset) load(id, entry);
  }
  co_return log_result<>{};
}

namespace {

// Estimates when records were appended, for producer expiration. Snapshots and batches store only record timestamps,
// which can be much older than the append. A segment's modification time is an upper bound on its append times, so this
// class looks up and caches that time for each segment.
class AppendTimeEstimator {
 public:
  explicit AppendTimeEstimator(const SegmentMap& segments) : segments_(segments) {}

  // Returns -1 if no segment holds the offset.
  task<log_result<int64_t>> latest_ms(Offset offset) {
    const SegmentPtr segment = floor_segment(segments_, offset);
    if (segment == nullptr) co_return -1;
    if (const auto cached = cache_.find(segment->base_offset()); cached != cache_.end()) co_return cached->second;
    MOLDAU_CO_TRY(const int64_t modified_ms, co_await segment->modified_ms());
    co_return cache_[segment->base_offset()] = modified_ms;
  }

 private:
  const SegmentMap& segments_;
  std::map<Offset, int64_t> cache_;  // modification time by segment base offset
};

}  // namespace

task<log_result<>> ProducerStateManager::load_snapshot(const LockGuard& lock, Offset first) {
  const int64_t now_ms = options_.expiry_now_ms();
  const SnapshotDigest expected_digest =
      options_.seal && !std::exchange(has_loaded_, true) ? options_.seal->snapshot : SnapshotDigest{};
  bool was_replaced = false;  // if one snapshot file was replaced externally, older snapshots may have been too
  while (!snapshots_.empty()) {
    const Offset newest = snapshots_.back();
    const std::string path = snapshot_path(newest);
    std::string problem;
    if (const auto contents = co_await runtime::read_file(files(), path); !contents) {
      if (contents.error().error_number != ENOENT) co_return fail(Error(contents.error()));
      problem = contents.error().message();
    } else if (const auto decoded = decode_snapshot(*contents); !decoded) {
      problem = decoded.error();
    } else if (was_replaced || (expected_digest.offset == newest && expected_digest.crc != crc32c(*contents))) {
      was_replaced = true;
      problem = "the file may have been replaced since it was written";
    } else {
      AppendTimeEstimator append_times(segments_);
      for (SnapshotProducer producer : *decoded) {
        MOLDAU_CO_TRY(producer.entry.last_seen_ms, co_await append_times.latest_ms(producer.entry.last_data_offset()));
        if (is_expired(producer.entry, now_ms)) continue;
        MOLDAU_CO_CHECK(co_await close_transaction_if_compacted(producer.entry));
        load(producer.id, producer.entry);
      }
      last_snapshot_offset_ = newest;
      latest_snapshot_digest_ = {newest, crc32c(*contents)};
      set_end_offset(newest);
      co_return log_result<>{};
    }
    log_warning("deleting unusable producer snapshot {}: {}", path, problem);
    MOLDAU_CO_CHECK(co_await remove_snapshot(lock, newest));
  }
  last_snapshot_offset_ = first;
  set_end_offset(first);
  co_return log_result<>{};
}

// Loads only those producers whose records are all below the first segment. No remaining batch changes their state, so
// a snapshot that is too new for other producers is still correct for them. Such a late snapshot exists if the disk was
// full when retention deleted segments (log_retention.cc).
void ProducerStateManager::load_producers_below(Offset first, ByteView snapshot) {
  const int64_t now_ms = options_.expiry_now_ms();
  const auto decoded = decode_snapshot(snapshot);
  if (!decoded) return;
  for (SnapshotProducer producer : *decoded) {
    // A producer without batches got its epoch from a marker, which could be at any offset.
    const bool are_records_deleted = producer.entry.has_batches() && producer.entry.last_data_offset() < first;
    if (!are_records_deleted || is_expired(producer.entry, now_ms)) continue;
    producer.entry.transaction_first_offset = no_offset;  // all records of the transaction have been deleted
    load(producer.id, producer.entry);
  }
}

// Resets the state to the latest snapshot between the first segment and `end`.
task<log_result<>> ProducerStateManager::reload(const LockGuard& lock, Offset first, Offset end) {
  // Keep all snapshots from the first segment's base offset onward. Apache Kafka deletes snapshots up to the log start
  // offset, which loses producers whose records were all deleted, so a retry of their last batch is appended again.
  const std::vector<Offset> snapshot_offsets = snapshots_;
  const auto first_usable = std::ranges::lower_bound(snapshot_offsets, first);
  Bytes later_snapshot;
  if (first_usable != snapshot_offsets.end() && *first_usable > end) {
    MOLDAU_CO_TRY(later_snapshot, co_await runtime::read_file(files(), snapshot_path(*first_usable)));
  }
  for (const Offset snapshot : snapshot_offsets)
    if (snapshot > end || snapshot < first) MOLDAU_CO_CHECK(co_await remove_snapshot(lock, snapshot));
  if (end != end_offset()) {
    clear(end_offset());
    MOLDAU_CO_CHECK(co_await load_snapshot(lock, first));
    load_producers_below(first, later_snapshot);
    co_return log_result<>{};
  }
  advance_log_start(lock, first);
  co_return log_result<>{};
}

task<log_result<>> ProducerStateManager::rebuild(const LockGuard& lock, Offset end, bool after_clean_shutdown) {
  std::vector<Offset> offsets_to_snapshot;
  if (!segments_.empty()) {
    if (segments_.size() > 1) offsets_to_snapshot.push_back(std::prev(segments_.end(), 2)->first);
    offsets_to_snapshot.push_back(segments_.rbegin()->first);
  }
  offsets_to_snapshot.push_back(end);
  if (snapshots_.empty() && after_clean_shutdown) {
    // No snapshot after a clean shutdown means that there were no producers, or that the log predates idempotence.
    for (const Offset offset : offsets_to_snapshot) {
      set_end_offset(offset);
      MOLDAU_CO_CHECK(co_await write_snapshot(lock, true));
    }
    co_return log_result<>{};
  }
  const bool is_known_empty = is_empty() && end_offset() >= end;
  // Replay from the first segment, even below the log start offset, to restore the same state as before. (Apache Kafka
  // replays from the log start offset.)
  const Offset first_base_offset = segments_.empty() ? end : segments_.begin()->first;
  MOLDAU_CO_CHECK(co_await reload(lock, first_base_offset, end));
  log_result<> verified;
  Offset verified_end = end;
  if (end > end_offset() && !is_known_empty) {
    for (const SegmentPtr& segment : segments_between(segments_, end_offset(), end)) {
      const Offset from = std::max(segment->base_offset(), end_offset());
      set_end_offset(from);
      if (verified && std::ranges::find(offsets_to_snapshot, segment->base_offset()) != offsets_to_snapshot.end())
        MOLDAU_CO_CHECK(co_await write_snapshot(lock, true));
      if (verified) {
        verified = co_await verify_from(segment, from, end);
        verified_end = from;
      }
      // Keep replaying after corruption, so that a partition's only replica can serve with best-effort state.
      if (auto replayed = co_await replay(lock, segment, from, end); !replayed && verified) co_return replayed;
    }
  }
  set_end_offset(verified ? end : verified_end);
  if (!verified) co_return verified;
  co_return co_await write_snapshot(lock, true);
}

task<log_result<>> ProducerStateManager::replay(const LockGuard&, SegmentPtr segment, Offset from, Offset end,
                                                bool update_transaction_index) {
  MOLDAU_CO_TRY(const std::optional<BatchLocation> begin, co_await segment->find(from));
  if (!begin) co_return log_result<>{};
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  MOLDAU_CO_TRY(const int64_t modified_ms, co_await segment->modified_ms());
  BatchScanner headers(file, begin->position, segment->size_bytes());
  Bytes control;
  MOLDAU_FOR_EACH_BATCH (headers) {
    const protocol::RecordBatchHeader& batch = headers.header();
    if (batch.last_offset() >= end) co_return log_result<>{};
    add_replay_cost(batch);
    if (!batch.has_producer_id()) continue;
    if (batch.is_control()) {
      control.resize(batch.size_bytes());
      MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(headers.position(), control));
      if (bytes_read < control.size()) co_return log_result<>{};
    }
    ProducerAppend producer = prepare(batch.producer_id, AppendOrigin::replication);
    MOLDAU_CO_TRY(const auto completed, apply_producer_batch(producer, batch, control, -1));
    apply(producer, modified_ms);
    if (!completed) continue;
    if (completed->is_aborted && update_transaction_index)
      co_await segment->append_aborted(
          {completed->producer_id, completed->first_offset, completed->last_offset, last_stable_offset(*completed)});
    complete(*completed);
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
