#include "storage/salvage/corruption_check.h"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <vector>

#include "protocol/legacy_batch.h"
#include "storage/batch_scanner.h"
#include "storage/file_names.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::task;

namespace {

struct SegmentCorruption {
  uint64_t position = 0;
  std::string reason;
  bool was_fully_written = false;  // rules out a torn tail, regardless of what follows
};

// Finds the first position that does not start an intact batch with the expected offset; null if the whole file is
// valid.
task<log_result<std::optional<SegmentCorruption>>> find_first_corruption(runtime::FilePtr file, uint64_t size_bytes,
                                                                         Offset& next_offset,
                                                                         const LeaderEpochs& epochs) {
  const std::string path = file->path();
  BatchScanner scanner(std::move(file), 0, size_bytes, ScanDepth::whole_batches);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const protocol::RecordBatchHeader& batch = scanner.header();
    const bool has_valid_crc = protocol::is_crc_valid_any_magic(scanner.bytes());
    // The CRC does not cover the base offset. But sectors lost in a power loss read as zeros, so a torn write cannot
    // make the offset too high.
    if (batch.base_offset != next_offset || batch.last_offset_delta < 0)
      co_return SegmentCorruption{
          scanner.position(), fmt::format("offset {} instead of expected offset {}", batch.base_offset, next_offset),
          has_valid_crc && batch.base_offset > next_offset};
    if (!has_valid_crc)
      co_return SegmentCorruption{scanner.position(), fmt::format("checksum mismatch at offset {}", batch.base_offset)};
    if (const auto epoch = epochs.epoch_of(batch.base_offset); epoch && *epoch != batch.leader_epoch)
      co_return SegmentCorruption{
          scanner.position(),
          fmt::format("leader epoch {}, but leader-epoch-checkpoint has {}", batch.leader_epoch, *epoch), true};
    next_offset = batch.next_offset();
  }
  if (const NewerBatch* newer = scanner.newer_batch(next_offset))
    co_return fail(
        Error(ErrorCode::kafka_storage_error,
              describe_newer_batch(path, *newer) +
                  ". Nothing was changed. Start the release that wrote it, or restore the directory from a backup"));
  const uint64_t position = scanner.next_position();
  if (scanner.is_corrupt()) co_return SegmentCorruption{position, scanner.corruption()};
  if (position == size_bytes) co_return std::nullopt;
  co_return SegmentCorruption{position,
                              fmt::format("a batch longer than the remaining {} bytes", size_bytes - position)};
}

// Searches `bytes`, skipping position 0, for an intact batch with a base offset of at least `min_offset`.
std::optional<size_t> find_intact_batch(ByteView bytes, Offset min_offset) {
  for (size_t at = 1; at + protocol::record_batch_header_bytes <= bytes.size(); ++at) {
    if (load_be<int8_t>(bytes.data() + at + 16) != 2) continue;
    const auto length = load_be<int32_t>(bytes.data() + at + 8);
    const uint64_t size = uint64_t{protocol::batch_overhead_bytes} + static_cast<uint32_t>(std::max(length, 0));
    if (size < protocol::record_batch_header_bytes || size > bytes.size() - at) continue;
    if (load_be<int64_t>(bytes.data() + at) < min_offset.value()) continue;
    if (protocol::is_crc_valid_any_magic(bytes.subspan(at, size))) return at;
  }
  return std::nullopt;
}

// Whether a power loss dropped a sector in [position, position + size). A lost sector reads as zeros, although later
// writes may have reached the disk. `bytes` starts at file position `position`, and an intact batch starts at position
// + size. The sector in which that batch starts cannot have been lost, unless it holds only the leading bytes of the
// batch's base offset, which are zeros anyway.
bool has_lost_sector(ByteView bytes, uint64_t position, uint64_t size) {
  constexpr uint64_t sector_bytes = 512;
  constexpr uint64_t offset_bytes = 8;
  for (uint64_t at = position; at < position + size;) {
    const uint64_t end = (at / sector_bytes + 1) * sector_bytes;
    if (end >= position + size + offset_bytes) return false;
    const ByteView sector = bytes.subspan(at - position, std::min(end, position + size) - at);
    if (sector.size() >= offset_bytes &&
        std::ranges::all_of(sector, [](std::byte byte) { return byte == std::byte{0}; }))
      return true;
    at = end;
  }
  return false;
}

std::string corruption_advice(const std::string& path, const SegmentCorruption& corruption,
                              const std::string& evidence) {
  return fmt::format(
      "{} is unreadable starting at position {} ({}), but {}, so this is not a torn tail: committed records are "
      "corrupt. Nothing was changed. Restore the directory from a backup or, to keep only the records before the "
      "corruption, remove all later segments and truncate this one: truncate -s {} {}",
      path, corruption.position, corruption.reason, evidence, corruption.position, path);
}

}  // namespace

task<log_result<>> check_for_corruption(runtime::FileSystem& files, std::string directory, LeaderEpochs epochs) {
  const auto entries = co_await files.list(directory);
  if (!entries && entries.error().error_number == ENOENT) co_return log_result<>{};
  if (!entries) co_return fail(Error(entries.error()));
  std::vector<SegmentFileName> segments;
  for (const runtime::DirectoryEntry& entry : *entries)
    if (const auto name = parse_file_name(entry.name);
        name && name->kind == FileKind::log && name->stage == FileStage::live)
      segments.push_back(*name);
  std::ranges::sort(segments, {}, &SegmentFileName::base_offset);
  Offset next_offset = segments.empty() ? Offset(0) : segments.front().base_offset;
  for (size_t i = 0; i < segments.size(); ++i) {
    const std::string path = file_path(directory, segments[i].base_offset, FileKind::log);
    MOLDAU_CO_TRY(const runtime::FilePtr file, co_await files.open(path, runtime::OpenMode::read));
    MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
    MOLDAU_CO_TRY(const std::optional<SegmentCorruption> corruption,
                  co_await find_first_corruption(file, size_bytes, next_offset, epochs));
    if (!corruption) continue;
    if (corruption->was_fully_written)
      co_return fail(
          Error(ErrorCode::corrupt_message, corruption_advice(path, *corruption, "the batch has a valid checksum")));
    Bytes rest(size_bytes - corruption->position);
    MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(corruption->position, rest));
    const auto intact_position = find_intact_batch(ByteView(rest).first(bytes_read), next_offset);
    if (intact_position && !has_lost_sector(ByteView(rest).first(bytes_read), corruption->position, *intact_position))
      co_return fail(
          Error(ErrorCode::corrupt_message, corruption_advice(path, *corruption,
                                                              fmt::format("intact records follow at position {}",
                                                                          corruption->position + *intact_position))));
    for (size_t later = i + 1; later < segments.size(); ++later) {
      const std::string later_path = file_path(directory, segments[later].base_offset, FileKind::log);
      MOLDAU_CO_TRY(const runtime::FileStatus status, co_await files.status(later_path));
      if (status.size_bytes > 0)
        co_return fail(Error(ErrorCode::corrupt_message,
                             corruption_advice(path, *corruption, fmt::format("{} follows", later_path))));
    }
    co_return log_result<>{};
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
