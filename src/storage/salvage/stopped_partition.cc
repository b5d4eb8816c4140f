#include "storage/salvage/stopped_partition.h"

#include <algorithm>

#include "storage/file_names.h"
#include "storage/producers/prepared_append.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

StoppedPartition::StoppedPartition(runtime::Environment& environment, std::string directory, SalvageProgress progress)
    : environment_(environment),
      open_files_(environment.files(), 16),
      directory_(std::move(directory)),
      progress_(std::move(progress)),
      producers_(ProducerStateConfig{}) {}

task<log_result<>> StoppedPartition::open() {
  auto entries = co_await environment_.files().list(directory_);
  if (!entries) co_return fail(Error(entries.error()));
  std::vector<Offset> transaction_index_offsets;
  std::vector<Offset> snapshots;
  for (const runtime::DirectoryEntry& entry : *entries) {
    const auto name = parse_file_name(entry.name);
    if (entry.is_directory || !name || name->stage != FileStage::live) continue;
    if (name->kind == FileKind::transaction_index) transaction_index_offsets.push_back(name->base_offset);
    if (name->kind == FileKind::producer_snapshot) snapshots.push_back(name->base_offset);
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
  co_return co_await load_producers(snapshots);
}

task<log_result<>> StoppedPartition::load_producers(const std::vector<Offset>& snapshots) {
  const Offset base = segments_.front()->base_offset();
  if (std::ranges::find(snapshots, base) == snapshots.end()) co_return log_result<>{};
  const auto bytes =
      co_await runtime::read_file(environment_.files(), file_path(directory_, base, FileKind::producer_snapshot));
  if (!bytes) co_return log_result<>{};
  if (const auto decoded = decode_snapshot(*bytes))
    for (const SnapshotProducer& producer : *decoded) producers_.load(producer.id, producer.entry);
  co_return log_result<>{};
}

task<log_result<SegmentVerificationResult>> StoppedPartition::verify_segment(
    size_t n, std::vector<QuarantinedRange>& corrupt_ranges) {
  const SegmentPtr& segment = segments_[n];
  const bool is_last = n + 1 == segments_.size();
  const Offset limit = is_last ? segment->base_offset() + INT32_MAX : segments_[n + 1]->base_offset();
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

task<log_result<std::vector<AbortedTransaction>>> StoppedPartition::collect_aborted_transactions(SegmentPtr segment) {
  std::vector<AbortedTransaction> aborted;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  Bytes control_batch;
  const uint32_t size = segment->size_bytes();
  for (uint32_t begin = 0; begin < size;) {
    const uint32_t end = segment->integrity().intact_end(begin, size);
    BatchScanner scanner(file, begin, end);
    for (ScanStep step = scanner.next(); step == ScanStep::batch || step == ScanStep::need_bytes;
         step = scanner.next()) {
      if (step == ScanStep::need_bytes) {
        MOLDAU_CO_CHECK(co_await scanner.fill());
        continue;
      }
      const protocol::RecordBatchHeader& batch = scanner.header();
      if (!batch.has_producer_id()) continue;
      if (batch.is_control()) {
        control_batch.resize(batch.size_bytes());
        MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(scanner.position(), control_batch));
        if (bytes_read < control_batch.size()) break;
      }
      ProducerAppend producer = producers_.prepare(batch.producer_id, AppendOrigin::replication);
      const auto completed = apply_producer_batch(producer, batch, control_batch, -1);
      if (!completed) continue;  // after a skipped corrupt range, a valid batch can fail producer validation
      producers_.apply(producer);
      if (!*completed) continue;
      if ((*completed)->is_aborted)
        aborted.push_back({(*completed)->producer_id, (*completed)->first_offset, (*completed)->last_offset,
                           producers_.last_stable_offset(**completed)});
      producers_.complete(**completed);
    }
    begin = segment->integrity().corruption_end(end);
  }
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
