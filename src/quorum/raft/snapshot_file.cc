#include "quorum/raft/snapshot_file.h"

#include <fmt/format.h>

#include <utility>

#include "base/text.h"
#include "quorum/raft/metadata_batch.h"

namespace moldau::raft {

namespace {

constexpr std::string_view suffix = ".checkpoint";
constexpr size_t offset_digits = 20;
constexpr size_t epoch_digits = 10;
// Kafka reads snapshots through an 8 MiB buffer, which must hold a whole batch.
constexpr size_t max_snapshot_batch_bytes = 1024 * 1024;

}  // namespace

std::string snapshot_file_name(SnapshotId id) {
  return fmt::format("{:020}-{:010}{}", id.end_offset.value(), id.epoch.value(), suffix);
}

std::optional<SnapshotId> parse_snapshot_file_name(std::string_view name) {
  if (name.size() != offset_digits + 1 + epoch_digits + suffix.size() || !name.ends_with(suffix) ||
      name[offset_digits] != '-')
    return std::nullopt;
  const auto offset = parse_number<int64_t>(name.substr(0, offset_digits), 0);
  const auto epoch = parse_number<int32_t>(name.substr(offset_digits + 1, epoch_digits), 0);
  if (!offset || !epoch) return std::nullopt;
  return SnapshotId{Offset(*offset), LeaderEpoch(*epoch)};
}

Bytes write_snapshot(const Snapshot& snapshot, SnapshotId id, int64_t now_ms) {
  std::vector<ControlRecord> header;
  protocol::SnapshotHeaderRecord header_record;
  header_record.last_contained_log_timestamp = snapshot.last_contained_log_timestamp_ms;
  header.emplace_back(header_record);
  if (snapshot.kraft_version > 0) {
    protocol::KRaftVersionRecord version;
    version.kraft_version = snapshot.kraft_version;
    header.emplace_back(version);
    if (snapshot.voters) header.emplace_back(voters_record(*snapshot.voters));
  }
  Bytes bytes = write_control_batch(Offset(0), id.epoch, now_ms, header);
  Offset next_offset(static_cast<int64_t>(header.size()));

  const std::span<const Bytes> records = snapshot.records;
  for (size_t begin = 0; begin < records.size();) {
    size_t end = begin;
    for (size_t size = 0;
         end < records.size() && (end == begin || size + records[end].size() < max_snapshot_batch_bytes); ++end)
      size += records[end].size() + 16;
    const Bytes batch = write_data_batch(next_offset, id.epoch, now_ms, records.subspan(begin, end - begin));
    bytes.insert(bytes.end(), batch.begin(), batch.end());
    next_offset = next_offset + static_cast<int64_t>(end - begin);
    begin = end;
  }

  const ControlRecord footer = protocol::SnapshotFooterRecord{};
  const Bytes footer_batch = write_control_batch(next_offset, id.epoch, now_ms, std::span(&footer, 1));
  bytes.insert(bytes.end(), footer_batch.begin(), footer_batch.end());
  return bytes;
}

result<Snapshot, std::string> read_snapshot(ByteView bytes) {
  MOLDAU_TRY(ParsedBatches parsed, read_batches(bytes));
  if (parsed.valid_bytes != bytes.size())
    return fail(fmt::format("the snapshot is truncated at position {} of {}", parsed.valid_bytes, bytes.size()));
  Snapshot snapshot;
  bool has_header = false;
  bool has_footer = false;
  for (MetadataBatch& batch : parsed.batches) {
    if (has_footer) return fail(std::string("the snapshot has data after its footer"));
    for (ControlRecord& record : batch.control) {
      if (const auto* header = std::get_if<protocol::SnapshotHeaderRecord>(&record)) {
        snapshot.last_contained_log_timestamp_ms = header->last_contained_log_timestamp;
        has_header = true;
      } else if (std::holds_alternative<protocol::SnapshotFooterRecord>(record)) {
        has_footer = true;
      } else if (const auto* version = std::get_if<protocol::KRaftVersionRecord>(&record)) {
        snapshot.kraft_version = version->kraft_version;
      } else if (const auto* voters = std::get_if<protocol::VotersRecord>(&record)) {
        snapshot.voters = voters_of(*voters);
      }
    }
    if (!has_header) return fail(std::string("the snapshot does not begin with a header"));
    for (Bytes& value : batch.data) snapshot.records.push_back(std::move(value));
  }
  if (!has_footer) return fail(std::string("the snapshot has no footer: it was not written completely"));
  return snapshot;
}

}  // namespace moldau::raft
