#include "quorum/snapshots.h"

#include "base/log.h"
#include "metadata/delta.h"
#include "metadata/loader.h"
#include "metadata/snapshot_records.h"

namespace moldau::quorum {

using runtime::task;
using Status = result<void, std::string>;

result<metadata::MetadataRecords, std::string> decode_records(const std::vector<Bytes>& values) {
  metadata::MetadataRecords records;
  records.reserve(values.size());
  for (const Bytes& value : values) {
    MOLDAU_TRY(metadata::MetadataRecord record, metadata::decode_record(value));
    records.push_back(std::move(record));
  }
  return records;
}

result<metadata::MetadataImagePtr, std::string> image_of_snapshot(const LoadedSnapshot& loaded) {
  if (!loaded.snapshot || loaded.id.end_offset == Offset(0)) return std::make_shared<const metadata::MetadataImage>();
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  for (const Bytes& value : loaded.snapshot->records) {
    MOLDAU_TRY(const metadata::MetadataRecord record, metadata::decode_record(value));
    if (const auto applied = delta.apply(record); !applied)
      return fail(fmt::format("the {} at position {} cannot be replayed: {}", metadata::record_name(record),
                              &value - loaded.snapshot->records.data(), applied.error()));
  }
  return delta.finish(loaded.id.end_offset - 1, loaded.id.epoch, loaded.snapshot->last_contained_log_timestamp_ms);
}

static task<Status> write_snapshot(runtime::Environment& environment, MetadataLog& log, raft::LogHistory& history,
                                   const metadata::MetadataImage& image, Offset end, int64_t now_ms) {
  const raft::SnapshotId id = history.snapshot_id(end);
  Bytes bytes;
  const raft::LogHistory unchanging = history;
  // A large cluster takes seconds, during which this shard must go on with its elections.
  co_await environment.run_off_shard([&] {
    std::vector<Bytes> values;
    metadata::for_each_snapshot_record(image, [&values](const metadata::MetadataRecord& record) {
      values.push_back(metadata::encode_record(record));
    });
    MOLDAU_ASSERT_MSG(!values.back().empty(), "an image holds only decoded records, which must be encodable");
    bytes = unchanging.encode_snapshot(id, std::move(values), image.timestamp_ms, now_ms);
  });
  const size_t size_bytes = bytes.size();
  MOLDAU_CO_CHECK(co_await log.write_snapshot(id, std::move(bytes)));
  history.on_snapshot_written(id, now_ms);
  log_info("wrote a metadata snapshot at offset {}: {} bytes", id.end_offset, size_bytes);
  co_return Status{};
}

task<void> maintain_snapshots(runtime::Environment& environment, MetadataLog& log, raft::LogHistory& history,
                              metadata::MetadataImagePtr image, Offset end, MetadataRetention retention,
                              int64_t now_ms) {
  if (history.is_snapshot_due(end, now_ms)) {
    if (const Status written = co_await write_snapshot(environment, log, history, *image, end, now_ms); !written)
      log_warning("cannot write a metadata snapshot; retaining the log: {}", written.error());
  }
  if (const Status cleaned = co_await log.apply_retention(retention, now_ms); !cleaned)
    log_warning("cannot delete old metadata snapshots and log segments: {}", cleaned.error());
}

}  // namespace moldau::quorum
