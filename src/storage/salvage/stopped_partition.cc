#include "storage/salvage/stopped_partition.h"

#include <algorithm>
#include <cerrno>

#include "protocol/transaction_marker.h"
#include "storage/checkpoints.h"
#include "storage/file_names.h"
#include "storage/producers/prepared_append.h"
#include "storage/sidecar_versions.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

namespace {

// `control_batch` is valid only if the batch is a control batch.
using BatchVisitor = std::function<void(const protocol::RecordBatchHeader& batch, ByteView control_batch)>;

task<log_result<>> visit_intact_batches(SegmentPtr segment, const BatchVisitor& visit) {
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  Bytes control_batch;
  const uint32_t size = segment->size_bytes();
  for (uint32_t begin = 0; begin < size;) {
    const uint32_t end = segment->integrity().intact_end(begin, size);
    BatchScanner scanner(file, begin, end);
    MOLDAU_FOR_EACH_BATCH (scanner) {
      const protocol::RecordBatchHeader& batch = scanner.header();
      if (batch.is_control()) {
        control_batch.resize(batch.size_bytes());
        MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(scanner.position(), control_batch));
        if (bytes_read < control_batch.size()) break;
      }
      visit(batch, control_batch);
    }
    begin = segment->integrity().corruption_end(end);
  }
  co_return log_result<>{};
}

// What Moldau last recorded about each segment, by base offset. The seal usually has the newer summary of the active
// segment.
task<std::map<Offset, SegmentSummary>> read_segment_summaries(runtime::FileSystem& files, std::string directory) {
  std::map<Offset, SegmentSummary> summaries;
  while (directory.ends_with('/')) directory.pop_back();
  if (const auto bytes = co_await runtime::read_file(files, fmt::format("{}/{}", directory, manifest_file)))
    if (const auto manifest = decode_manifest(as_text(*bytes)))
      for (const SegmentSummary& summary : *manifest) summaries[summary.base_offset] = summary;
  const std::string parent = directory.substr(0, directory.rfind('/') + 1);
  const auto bytes = co_await runtime::read_file(files, parent + std::string(seal_file));
  const std::optional<DirectorySeal> seal = bytes ? decode_seal(as_text(*bytes)) : std::nullopt;
  if (!seal) co_return summaries;
  for (const SealEntry& entry : seal->entries) {
    if (directory != fmt::format("{}{}-{}", parent, entry.topic, entry.partition)) continue;
    const SegmentSummary& active = entry.log.active_segment;
    SegmentSummary& known = summaries[active.base_offset];
    if (active.size_bytes >= known.size_bytes) known = active;
  }
  co_return summaries;
}

// The seal and the manifest of a newer release would count as missing, along with what they prove.
task<log_result<>> check_partition_sidecars(runtime::FileSystem& files, std::string directory) {
  const runtime::DirectoryEntry entries[] = {{.name = std::string(seal_file), .is_directory = false},
                                             {.name = ".", .is_directory = true}};
  const auto all = [](const runtime::DirectoryEntry&) { return true; };
  MOLDAU_CO_CHECK(co_await check_sidecar_versions(files, directory + "/..", std::span(entries).first(1), all));
  co_return co_await check_sidecar_versions(files, directory, std::span(entries).last(1), all);
}

// The segment and its transaction index may have grown since the summary was written.
IndexTrust compare_with_summary(const Segment& segment, std::span<const AbortedTransaction> indexed,
                                const SegmentSummary& summary) {
  const TransactionIndexDigest& expected = summary.transaction_index;
  if (indexed.size() < expected.count || TransactionIndex::digest_of(indexed.first(expected.count)) != expected)
    return IndexTrust::damaged;
  const bool is_current = indexed.size() == expected.count && segment.size_bytes() <= summary.size_bytes;
  return is_current ? IndexTrust::verified : IndexTrust::unverified;
}

}  // namespace

StoppedPartition::StoppedPartition(runtime::Environment& environment, std::string directory, SalvageProgress progress)
    : environment_(environment),
      open_files_(environment.files(), 16),
      directory_(std::move(directory)),
      progress_(std::move(progress)),
      producers_(ProducerStateConfig{}) {}

task<log_result<>> StoppedPartition::open() {
  auto entries = co_await environment_.files().list(directory_);
  if (!entries) co_return fail(Error(entries.error()));
  MOLDAU_CO_CHECK(co_await check_partition_sidecars(environment_.files(), directory_));
  std::vector<Offset> transaction_index_offsets;
  for (const runtime::DirectoryEntry& entry : *entries) {
    const auto name = parse_file_name(entry.name);
    if (entry.is_directory || !name || name->stage != FileStage::live) continue;
    if (name->kind == FileKind::transaction_index) transaction_index_offsets.push_back(name->base_offset);
    if (name->kind == FileKind::producer_snapshot) snapshots_.push_back(name->base_offset);
    if (name->kind == FileKind::log)
      segments_.push_back(std::make_shared<Segment>(open_files_, directory_, name->base_offset, 0, 0, false));
  }
  if (segments_.empty())
    co_return fail(Error(ErrorCode::invalid_request, fmt::format("{} contains no log segments", directory_)));
  std::ranges::sort(segments_, {}, [](const SegmentPtr& segment) { return segment->base_offset(); });
  for (const SegmentPtr& segment : segments_) {
    MOLDAU_CO_CHECK(co_await segment->open_existing());
    if (std::ranges::find(transaction_index_offsets, segment->base_offset()) != transaction_index_offsets.end())
      segment->transaction_index().set_may_exist();
  }
  if (const auto snapshot = co_await read_snapshot(segments_.front()->base_offset()))
    for (const SnapshotProducer& producer : *snapshot) producers_.load(producer.id, producer.entry);
  co_return log_result<>{};
}

task<std::optional<std::vector<SnapshotProducer>>> StoppedPartition::read_snapshot(Offset offset) {
  const auto bytes =
      co_await runtime::read_file(environment_.files(), file_path(directory_, offset, FileKind::producer_snapshot));
  if (!bytes) co_return std::nullopt;
  auto decoded = decode_snapshot(*bytes);
  if (!decoded) co_return std::nullopt;
  co_return std::vector<SnapshotProducer>(decoded->begin(), decoded->end());
}

Offset StoppedPartition::offset_limit(size_t n) const {
  return n + 1 == segments_.size() ? segments_[n]->base_offset() + INT32_MAX : segments_[n + 1]->base_offset();
}

task<log_result<std::vector<QuarantinedRange>>> StoppedPartition::verify() {
  std::vector<QuarantinedRange> corrupt_ranges;
  for (size_t n = 0; n < segments_.size(); ++n) {
    MOLDAU_CO_TRY(SegmentVerificationResult verified, co_await verify_segment(n, corrupt_ranges));
    verifications_.push_back(std::move(verified));
  }
  const auto summaries = co_await read_segment_summaries(environment_.files(), directory_);
  find_lost_offsets(summaries);
  if (evidence_.lost.empty()) co_return corrupt_ranges;
  MOLDAU_CO_CHECK(co_await load_evidence(summaries));
  MOLDAU_CO_CHECK(co_await find_lost_markers());
  co_return corrupt_ranges;
}

task<log_result<SegmentVerificationResult>> StoppedPartition::verify_segment(
    size_t n, std::vector<QuarantinedRange>& corrupt_ranges) {
  const SegmentPtr& segment = segments_[n];
  const bool is_last = n + 1 == segments_.size();
  const Offset limit = offset_limit(n);
  SegmentVerificationOptions options;
  options.indexes_are_preallocated = is_last;
  options.throttle = [this, &segment](uint64_t bytes) {
    bytes_read_ += bytes;
    if (progress_) progress_(segment->path(FileKind::log), bytes_read_);
    return runtime::ready();
  };
  MOLDAU_CO_TRY(SegmentVerificationResult verification,
                co_await verify_full_segment(environment_, segment, limit, false, options));
  // If the tail of the last segment is lost, its end offset is unknown.
  if (is_last)
    for (CorruptRange& range : verification.corrupt_ranges)
      if (range.end_offset == limit) range.end_offset = Offset(INT64_MAX);
  segment->integrity().record_full_scan(verification.size_bytes, verification.corrupt_ranges);
  for (const CorruptRange& range : verification.corrupt_ranges)
    corrupt_ranges.push_back({range.first_offset, range.end_offset, segment->path(FileKind::log), range.begin,
                              range.end - range.begin, range.reason});
  co_return verification;
}

void StoppedPartition::find_lost_offsets(const std::map<Offset, SegmentSummary>& summaries) {
  for (size_t n = 0; n < segments_.size(); ++n) {
    Offset end = verifications_[n].end_offset;
    for (const CorruptRange& range : verifications_[n].corrupt_ranges) {
      if (range.first_offset < range.end_offset) evidence_.lost.push_back({range.first_offset, range.end_offset});
      end = std::max(end, range.end_offset);
    }
    // A missing segment, or one that was cut off between two batches, leaves no corrupt bytes.
    const auto after = summaries.lower_bound(offset_limit(n));
    if (after == summaries.begin()) continue;
    const Offset expected_end = std::min(std::prev(after)->second.layout.end_offset, offset_limit(n));
    if (end < expected_end) evidence_.lost.push_back({end, expected_end});
  }
}

task<log_result<>> StoppedPartition::load_evidence(const std::map<Offset, SegmentSummary>& summaries) {
  for (const auto& [base, summary] : summaries)
    evidence_.index_trust[base] = IndexTrust::damaged;  // unless found below
  for (size_t n = 0; n < segments_.size(); ++n) {
    MOLDAU_CO_TRY(const std::vector<AbortedTransaction> indexed, co_await indexed_transactions(n));
    for (const AbortedTransaction& entry : indexed) evidence_.aborted[{entry.producer_id, entry.last_offset}] = entry;
    IndexTrust trust = IndexTrust::unverified;
    if (const auto summary = summaries.find(segments_[n]->base_offset()); summary != summaries.end())
      trust = compare_with_summary(*segments_[n], indexed, summary->second);
    if (!verifications_[n].transaction_index_error.empty()) trust = IndexTrust::damaged;
    evidence_.index_trust[segments_[n]->base_offset()] = trust;
  }
  for (const Offset offset : snapshots_) {
    const auto snapshot = co_await read_snapshot(offset);
    if (!snapshot) continue;
    std::map<ProducerId, Offset>& open = evidence_.snapshots[offset];
    for (const SnapshotProducer& producer : *snapshot)
      if (producer.entry.transaction_first_offset != no_offset)
        open[producer.id] = producer.entry.transaction_first_offset;
  }
  co_return log_result<>{};
}

task<log_result<>> StoppedPartition::find_lost_markers() {
  LostMarkerSearch search(evidence_);
  const BatchVisitor visit = [&](const protocol::RecordBatchHeader& batch, ByteView control_batch) {
    if (!batch.has_producer_id() || !batch.is_transactional()) return;
    int64_t timestamp_ms = -1;
    if (!batch.is_control())
      search.add_data(batch);
    else if (const auto marker = read_marker(control_batch, &timestamp_ms))
      search.add_marker(batch, marker->is_commit);
  };
  for (const SegmentPtr& segment : segments_) MOLDAU_CO_CHECK(co_await visit_intact_batches(segment, visit));
  affected_ = search.finish();
  const auto checkpoint =
      co_await runtime::read_file(environment_.files(), fmt::format("{}/{}", directory_, leader_epoch_file));
  if (checkpoint) leader_epochs_ = decode_leader_epochs(*checkpoint).value_or(LeaderEpochs());
  co_return log_result<>{};
}

std::map<Offset, Bytes> StoppedPartition::restored_markers(size_t n) const {
  std::map<Offset, Bytes> markers;
  for (const TransactionRun& run : affected_) {
    if (run.marker_offset < segments_[n]->base_offset() || run.marker_offset >= offset_limit(n)) continue;
    Bytes batch = protocol::marker_batch({run.producer_id, run.producer_epoch, run.outcome == RunOutcome::committed},
                                         run.timestamp_ms);
    protocol::patch_base_offset(batch, run.marker_offset);
    protocol::patch_leader_epoch(batch, leader_epochs_.epoch_of(run.marker_offset).value_or(no_leader_epoch));
    markers.emplace(run.marker_offset, std::move(batch));
  }
  return markers;
}

task<log_result<std::vector<AbortedTransaction>>> StoppedPartition::indexed_transactions(size_t n) {
  Segment& segment = *segments_[n];
  std::vector<AbortedTransaction> possible;
  // TransactionIndex::read_all() would stop at the first damaged entry.
  const auto bytes = co_await runtime::read_file(environment_.files(), segment.path(FileKind::transaction_index));
  if (!bytes && bytes.error().error_number != ENOENT && bytes.error().error_number != EIO)
    co_return fail(Error(bytes.error()));
  if (!bytes) co_return possible;
  Offset previous = segment.base_offset() - 1;
  for (size_t at = 0; at + TransactionIndex::entry_size <= bytes->size(); at += TransactionIndex::entry_size) {
    const AbortedTransaction entry = TransactionIndex::decode(bytes->data() + at);
    if (entry.first_offset > entry.last_offset || entry.last_offset <= previous || entry.last_offset >= offset_limit(n))
      continue;
    possible.push_back(entry);
    previous = entry.last_offset;
  }
  co_return possible;
}

task<log_result<std::vector<AbortedTransaction>>> StoppedPartition::collect_aborted_transactions(size_t n) {
  std::vector<AbortedTransaction> aborted;
  const auto replay = [&](const protocol::RecordBatchHeader& batch, ByteView control_batch) {
    if (!batch.has_producer_id()) return;
    ProducerAppend producer = producers_.prepare(batch.producer_id, AppendOrigin::replication);
    const auto completed = apply_producer_batch(producer, batch, control_batch, -1);
    if (!completed) return;  // after a skipped corrupt range, a valid batch can fail producer validation
    producers_.apply(producer);
    if (!*completed) return;
    if ((*completed)->is_aborted)
      aborted.push_back({(*completed)->producer_id, (*completed)->first_offset, (*completed)->last_offset,
                         producers_.last_stable_offset(**completed)});
    producers_.complete(**completed);
  };
  const std::map<Offset, Bytes> markers = restored_markers(n);
  auto marker = markers.begin();
  const auto replay_markers_below = [&](Offset end) {
    for (; marker != markers.end() && marker->first < end; ++marker)
      replay(protocol::read_batch_header(marker->second), marker->second);
  };
  const BatchVisitor visit = [&](const protocol::RecordBatchHeader& batch, ByteView control_batch) {
    replay_markers_below(batch.base_offset);
    replay(batch, control_batch);
  };
  MOLDAU_CO_CHECK(co_await visit_intact_batches(segments_[n], visit));
  replay_markers_below(offset_limit(n));
  co_return aborted;
}

task<log_result<>> write_transaction_index(Segment& segment, std::vector<AbortedTransaction> aborted) {
  std::ranges::sort(aborted, {}, &AbortedTransaction::last_offset);
  MOLDAU_CO_CHECK(co_await segment.transaction_index().reset(segment.path(FileKind::transaction_index)));
  for (const AbortedTransaction& transaction : aborted)
    MOLDAU_CO_CHECK(
        co_await segment.transaction_index().append(segment.path(FileKind::transaction_index), transaction));
  MOLDAU_CO_TRY(const FilePtr file,
                co_await segment.transaction_index().prepare_flush(segment.path(FileKind::transaction_index)));
  if (file != nullptr) MOLDAU_CO_CHECK(co_await file->sync());
  co_return log_result<>{};
}

task<log_result<>> sync_segment(Segment& segment) {
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await segment.prepare_flush(LogConfig{}));
  for (const FilePtr& file : unsynced) MOLDAU_CO_CHECK(co_await file->sync());
  co_return log_result<>{};
}

}  // namespace moldau::storage
