#include "storage/log/producer_history.h"

#include <algorithm>
#include <cerrno>
#include <map>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/mutant.h"
#include "storage/batch_check.h"
#include "storage/producers/prepared_append.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

static constexpr uint64_t replay_block_bytes = 4096;
static constexpr uint64_t verify_block_bytes = 64 * 1024;

task<log_result<>> ProducerHistory::write_snapshot(const Held& held, bool sync) {
  const Offset at = end_offset();
  // Skip the write if the latest snapshot is up to date. Without any snapshot file, last_snapshot_offset_ is merely the
  // log start offset, so a snapshot is still needed to preserve producers whose records were deleted.
  if (at <= last_snapshot_ && (!snapshots_.empty() || is_empty())) co_return log_result<>{};
  // Recovery after a process crash rebuilds the transaction index only from the snapshot offset onward
  // (log_tail_recovery.cc), so earlier index entries must be written before the snapshot.
  if (!segments_.empty()) {
    Segment& active = *segments_.rbegin()->second;
    if (active.transactions().has_unwritten())
      MOLDAU_CO_CHECK(co_await active.transactions().prepare_flush(active.path(FileKind::transaction_index)));
  }
  const std::string path = snapshot_path(at);
  const Bytes contents = encode_snapshot(*this);
  const ByteView parts[] = {contents};
  MOLDAU_CO_TRY(const FilePtr file, co_await options_.open_files->open(path, runtime::OpenMode::truncate));
  if (const auto written = co_await file->write_at(0, parts); !written) {
    (void)co_await files().remove(path);  // a torn snapshot only wastes space on a full disk
    co_return fail(Error(written.error()));
  }
  if (sync) MOLDAU_CO_CHECK(co_await file->sync());
  const auto it = std::ranges::lower_bound(snapshots_, at);
  if (it == snapshots_.end() || *it != at) snapshots_.insert(it, at);
  last_snapshot_ = at;
  newest_snapshot_ = {at, crc32c(contents)};
  replay_cost_since_snapshot_ = 0;
  if (const Offset interim = std::exchange(interim_snapshot_, no_offset);
      interim != no_offset && !segments_.contains(interim))
    MOLDAU_CO_CHECK(co_await remove_snapshot(held, interim));
  co_return log_result<>{};
}

// A replay reads only the header of each batch, which costs at most one block per batch.
void ProducerHistory::add_replay_cost(const protocol::RecordBatchHeader& batch) {
  replay_cost_since_snapshot_ += std::min<uint64_t>(batch.size_bytes(), replay_block_bytes);
}

// Snapshots grow with the number of producers, so write them less often when there are many.
bool ProducerHistory::is_snapshot_due() const {
  return replay_cost_since_snapshot_ >= std::max<uint64_t>(options_.replay_limit_bytes, producer_count() * 1024);
}

task<> ProducerHistory::write_interim_snapshot(const Held& held) {
  const Offset before = last_snapshot_;
  const auto written = co_await write_snapshot(held, false);
  if (written && last_snapshot_ != before) interim_snapshot_ = last_snapshot_;
  replay_cost_since_snapshot_ = 0;  // a failed snapshot is retried later
  if (written) co_return;
  options_.health->handle_error(written.error());
  log_warning("{}: cannot write a producer snapshot at offset {}: {}", options_.directory, end_offset(),
              written.error().message);
}

task<log_result<>> ProducerHistory::persist_before_deletion(const Held& held, Offset first_kept) {
  if (is_empty()) co_return log_result<>{};
  if (snapshots_.empty() || snapshots_.back() < first_kept) MOLDAU_CO_CHECK(co_await write_snapshot(held, false));
  const auto kept = std::ranges::lower_bound(snapshots_, first_kept);
  if (kept == snapshots_.end()) co_return log_result<>{};
  MOLDAU_CO_TRY(const FilePtr file,
                co_await options_.open_files->open(snapshot_path(*kept), runtime::OpenMode::read_write));
  MOLDAU_CO_CHECK(co_await file->sync());
  MOLDAU_CO_CHECK(co_await files().sync_directory(options_.directory));
  co_return log_result<>{};
}

bool ProducerHistory::unregister_snapshot(Offset offset) {
  if (interim_snapshot_ == offset) interim_snapshot_ = no_offset;  // a new snapshot may reuse the offset
  return std::erase(snapshots_, offset) > 0;
}

task<log_result<>> ProducerHistory::remove_snapshot(const Held&, Offset offset) {
  unregister_snapshot(offset);
  const auto removed = co_await files().remove(snapshot_path(offset));
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  co_return log_result<>{};
}

task<log_result<std::vector<std::string>>> ProducerHistory::delete_snapshots_of(
    const Held&, const std::vector<SegmentPtr>& segments) {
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

void ProducerHistory::advance_log_start(const Held&, Offset offset) {
  on_log_start_advanced(offset);
  last_snapshot_ = snapshots_.empty() ? offset : snapshots_.back();
}

task<log_result<>> ProducerHistory::truncate_fully_and_start_at(const Held& held, Offset offset) {
  const std::vector<Offset> all = snapshots_;
  for (const Offset snapshot : all) MOLDAU_CO_CHECK(co_await remove_snapshot(held, snapshot));
  clear(offset);
  last_snapshot_ = offset;
  co_return log_result<>{};
}

task<log_result<>> ProducerHistory::copy_from(const Held& held, const ProducerState& other, Offset end) {
  ProducerState::operator=(other);
  set_end_offset(end);
  if (end == Offset(0)) co_return log_result<>{};
  last_snapshot_ = no_offset;
  MOLDAU_CO_CHECK(co_await write_snapshot(held, true));
  MOLDAU_CO_CHECK(co_await files().sync_directory(options_.directory));
  co_return log_result<>{};
}

// Closes a transaction that is open in the snapshot but whose last batch is no longer in the log. Compaction never
// touches an open transaction, so this transaction completed after the snapshot, and its marker may have been compacted
// away too. Replay would then never complete the transaction, and read_committed consumers would block forever.
task<log_result<>> ProducerHistory::end_cleaned_transaction(ProducerEntry& entry) {
  if (entry.transaction_first_offset == no_offset || MOLDAU_MUTANT("cleaned-transaction-left-open"))
    co_return log_result<>{};
  const SegmentPtr segment = floor_segment(segments_, entry.last_data_offset());
  std::optional<BatchLocation> last;
  if (segment != nullptr) {
    auto found = co_await segment->find(entry.last_data_offset());
    // A batch that cannot be found because of corruption may still exist, so leave the transaction open.
    if (!found && found.error().code == protocol::ErrorCode::corrupt_message) co_return log_result<>{};
    if (!found) co_return fail(std::move(found.error()));
    last = *found;
  }
  if (!last || last->last_offset != entry.last_data_offset()) entry.transaction_first_offset = no_offset;
  co_return log_result<>{};
}

namespace {

// Estimates when records were appended, for producer expiration. Snapshots and batches store only record timestamps,
// which can be much older than the append. A segment's modification time is an upper bound on its append times, so this
// class looks up and caches that time for each segment.
class AppendTimes {
 public:
  explicit AppendTimes(const SegmentMap& segments) : segments_(segments) {}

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

task<log_result<>> ProducerHistory::load_snapshot(const Held& held, Offset first) {
  const int64_t now_ms = options_.expiry_now_ms();
  const SnapshotDigest sealed =
      options_.seal && !std::exchange(has_loaded_, true) ? options_.seal->snapshot : SnapshotDigest{};
  bool is_replaced = false;  // if one snapshot file was replaced externally, older snapshots may have been too
  while (!snapshots_.empty()) {
    const Offset newest = snapshots_.back();
    const std::string path = snapshot_path(newest);
    std::string problem;
    if (const auto contents = co_await runtime::read_file(files(), path); !contents) {
      if (contents.error().error_number != ENOENT) co_return fail(Error(contents.error()));
      problem = contents.error().message();
    } else if (const auto decoded = decode_snapshot(*contents); !decoded) {
      problem = decoded.error();
    } else if (is_replaced || (sealed.offset == newest && sealed.crc != crc32c(*contents) &&
                               !MOLDAU_MUTANT("foreign-snapshot-believed"))) {
      is_replaced = true;
      problem = "the file may have been replaced since it was written";
    } else {
      AppendTimes append_times(segments_);
      for (SnapshotProducer producer : *decoded) {
        if (MOLDAU_MUTANT("producer-snapshot-not-loaded")) continue;
        MOLDAU_CO_TRY(producer.entry.last_seen_ms, co_await append_times.latest_ms(producer.entry.last_data_offset()));
        if (is_expired(producer.entry, now_ms)) continue;
        MOLDAU_CO_CHECK(co_await end_cleaned_transaction(producer.entry));
        load(producer.id, producer.entry);
      }
      last_snapshot_ = newest;
      newest_snapshot_ = {newest, crc32c(*contents)};
      set_end_offset(newest);
      co_return log_result<>{};
    }
    log_warning("deleting unusable producer snapshot {}: {}", path, problem);
    MOLDAU_CO_CHECK(co_await remove_snapshot(held, newest));
  }
  last_snapshot_ = first;
  set_end_offset(first);
  co_return log_result<>{};
}

// Loads only those producers whose records are all below the first segment. No remaining batch changes their state, so
// a snapshot that is too new for other producers is still correct for them. Such a late snapshot exists if the disk was
// full when retention deleted segments (log_retention.cc).
void ProducerHistory::load_producers_below(Offset first, ByteView snapshot) {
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
task<log_result<>> ProducerHistory::reload(const Held& held, Offset first, Offset end) {
  // Keep all snapshots from the first segment's base offset onward. Apache Kafka deletes snapshots up to the log start
  // offset, which loses producers whose records were all deleted, so a retry of their last batch is appended again.
  const std::vector<Offset> all = snapshots_;
  const auto first_usable = std::ranges::lower_bound(all, first);
  Bytes later_snapshot;
  if (first_usable != all.end() && *first_usable > end) {
    MOLDAU_CO_TRY(later_snapshot, co_await runtime::read_file(files(), snapshot_path(*first_usable)));
  }
  for (const Offset snapshot : all)
    if (snapshot > end || snapshot < first) MOLDAU_CO_CHECK(co_await remove_snapshot(held, snapshot));
  if (end != end_offset()) {
    clear(end_offset());
    MOLDAU_CO_CHECK(co_await load_snapshot(held, first));
    load_producers_below(first, later_snapshot);
    co_return log_result<>{};
  }
  advance_log_start(held, first);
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
  for (const CorruptRange& range : segment->trust().corrupt_ranges())
    if (range.end_offset > from) co_return corruption_error(range.reason);
  MOLDAU_CO_TRY(const std::optional<BatchLocation> begin, co_await segment->find(from));
  if (!begin) co_return log_result<>{};
  MOLDAU_CO_TRY(const FilePtr file, co_await segment->log_file());
  const uint32_t size = segment->size_bytes();
  const bool is_dense = segment->layout().is_dense;
  const LeaderEpochs any_epoch;  // empty, because producer state does not depend on leader epochs
  BatchCheck check({.begin = begin->position,
                    .stop = size,
                    .size = size,
                    .min_offset = is_dense ? from : segment->base_offset(),
                    .limit = limit,
                    .epochs = is_dense ? &any_epoch : nullptr});
  Bytes block;
  do {
    block.resize(std::min(verify_block_bytes, size - check.consumed_end()));
    const auto read = co_await file->read_at(check.consumed_end(), block);
    if (!read && read.error().error_number == EIO) co_return corruption_error(read.error().message());
    if (!read) co_return fail(Error(read.error()));
    block.resize(*read);
  } while (!block.empty() && check.consume(block));
  check.finish();
  if (check.is_corrupt()) co_return corruption_error(check.corruption());
  co_return log_result<>{};
}

task<log_result<>> ProducerHistory::rebuild(const Held& held, Offset end, bool after_clean_shutdown) {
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
      MOLDAU_CO_CHECK(co_await write_snapshot(held, true));
    }
    co_return log_result<>{};
  }
  const bool is_known_empty = is_empty() && end_offset() >= end;
  // Replay from the first segment, even below the log start offset, to restore the same state as before. (Apache Kafka
  // replays from the log start offset.)
  const Offset first_base_offset = segments_.empty() ? end : segments_.begin()->first;
  MOLDAU_CO_CHECK(co_await reload(held, first_base_offset, end));
  log_result<> verified;
  Offset verified_end = end;
  if (end > end_offset() && !is_known_empty) {
    for (const SegmentPtr& segment : segments_between(segments_, end_offset(), end)) {
      const Offset from = std::max(segment->base_offset(), end_offset());
      set_end_offset(from);
      if (verified && std::ranges::find(offsets_to_snapshot, segment->base_offset()) != offsets_to_snapshot.end())
        MOLDAU_CO_CHECK(co_await write_snapshot(held, true));
      if (verified && !MOLDAU_MUTANT("producers-rebuilt-from-damaged-batches")) {
        verified = co_await verify_from(segment, from, end);
        verified_end = from;
      }
      // Keep replaying after corruption, so that a partition's only replica can serve with best-effort state.
      if (auto replayed = co_await replay(held, segment, from, end); !replayed && verified) co_return replayed;
    }
  }
  set_end_offset(verified ? end : verified_end);
  if (!verified) co_return verified;
  co_return co_await write_snapshot(held, true);
}

task<log_result<>> ProducerHistory::replay(const Held&, SegmentPtr segment, Offset from, Offset end,
                                           bool indexes_aborted) {
  MOLDAU_CO_TRY(const std::optional<BatchLocation> begin, co_await segment->find(from));
  if (!begin) co_return log_result<>{};
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  MOLDAU_CO_TRY(const int64_t modified_ms, co_await segment->modified_ms());
  BatchScanner headers(file, begin->position, segment->size_bytes());
  Bytes control;
  while (true) {
    const ScanStep step = headers.next();
    if (step == ScanStep::need_bytes) {
      MOLDAU_CO_CHECK(co_await headers.fill());
      continue;
    }
    if (step != ScanStep::batch) co_return log_result<>{};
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
    if (completed->is_aborted && indexes_aborted)
      co_await segment->append_aborted(
          {completed->producer_id, completed->first_offset, completed->last_offset, last_stable_offset(*completed)});
    complete(*completed);
  }
}

}  // namespace moldau::storage
