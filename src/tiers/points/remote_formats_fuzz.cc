// Fuzzes the decoders of everything that tiered storage downloads or replays. Input must be parsed or rejected, parsed
// input must round-trip, and a block must offer only whole batches with a valid CRC.
#include "base/assert.h"
#include "protocol/legacy_batch.h"
#include "tiers/catalog/block_checker.h"
#include "tiers/catalog/catalog.h"
#include "tiers/points/encoding.h"
#include "tiers/points/metadata_snapshot.h"
#include "tiers/points/table.h"

namespace moldau::tiers {
namespace {

void fuzz_manifest(ByteView input) {
  const auto manifest = decode_manifest(input);
  if (!manifest) return;
  MOLDAU_ASSERT(decode_manifest(encode_indexes(manifest->segment, {}, manifest->is_dense).manifest).has_value());
  if (manifest->indexes_size_bytes() > input.size()) return;
  if (const auto files = decode_indexes(*manifest, input.first(manifest->indexes_size_bytes())))
    (void)SegmentMap::build(*manifest, *files, 100);
}

void fuzz_metadata(ByteView input) {
  Catalog catalog;
  (void)catalog.replay(input);
  const auto record = decode_metadata_record(input);
  const auto* const segment = record ? std::get_if<RemoteSegment>(&*record) : nullptr;
  if (segment == nullptr) return;
  MOLDAU_ASSERT(decode_metadata_record(encode_metadata_record(*segment, SegmentState::copy_started, 1, 0)).has_value());
  RemoteLog log;
  log.add(*segment, Offset(0));
  log.change_state(segment->id, SegmentState::copied);
  const OffsetRange range{Offset(0), segment->end_offset};
  (void)log.gaps(range, {log.infer_epochs(range, segment->last_epoch()), range.to});
}

// The input is the contents of the envelope, because few mutations would survive its decompression.
void fuzz_restore_point(ByteView input) {
  (void)PointName::parse(as_text(input));
  (void)parse_backup_object_key(as_text(input));
  const Bytes object = wrap_object(input);
  (void)decode_point({}, object);
  (void)decode_metadata_snapshot(object);
  Table table;
  if (!apply_table_changes(object, table)) return;
  Table copy;
  MOLDAU_ASSERT(apply_table_changes(encode_table_changes({}, table), copy).has_value());
  (void)apply_table_changes(object, table);
}

void check_runs(const BlockContents& contents, ByteView block) {
  for (const BlockContents::Mark& mark : contents.marks) {
    const auto run = contents.run_from(mark.first_offset);
    if (!run) continue;
    MOLDAU_ASSERT(run->begin <= run->end && run->end <= block.size());
    protocol::BatchCursor cursor(block.subspan(run->begin, run->end - run->begin));
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
      MOLDAU_ASSERT(protocol::is_crc_valid_any_magic((*batch)->bytes));
    MOLDAU_ASSERT(cursor.position() == run->end - run->begin);
  }
}

// Four bytes choose the flags, the block size, the size of the pieces, and the size of the index that follows them. The
// rest is the segment.
void fuzz_segment(ByteView input) {
  constexpr size_t settings_bytes = 4;
  if (input.size() < settings_bytes) return;
  const auto setting = [input](size_t index) { return static_cast<uint32_t>(input[index]); };
  const ByteView index =
      input.subspan(settings_bytes).first(std::min<size_t>(setting(3), input.size() - settings_bytes));
  const ByteView records = input.subspan(settings_bytes + index.size());
  Manifest manifest{.segment = {.base_offset = Offset(0), .end_offset = Offset(1000)}, .indexes = {}};
  manifest.segment.size_bytes = static_cast<uint32_t>(records.size());
  (void)manifest.segment.epochs.assign(LeaderEpoch(0), Offset(0));
  manifest.is_dense = (setting(0) & 1) != 0;
  storage::SegmentIndexFiles files;
  files.offset_index = files.time_index = files.producer_snapshot = to_bytes(index);
  if ((setting(0) & 4) != 0) files.transaction_index = to_bytes(index);
  const auto map = SegmentMap::build(manifest, files, 1 + setting(1) * 32);
  if (!map) return;
  for (const BlockBounds& bounds : map->blocks) {
    const ByteView block = records.subspan(bounds.position(), bounds.size_bytes());
    const ByteView body = block.first((setting(0) & 2) != 0 ? block.size() / 2 : block.size());
    BlockChecker checker(manifest.segment, bounds, manifest.is_dense);
    const size_t piece_bytes = 1 + setting(2) * 64;
    for (size_t done = 0; done < body.size(); done += piece_bytes)
      checker.consume(body.subspan(done, std::min(piece_bytes, body.size() - done)));
    check_runs(std::move(checker).finish(), body);
  }
}

}  // namespace
}  // namespace moldau::tiers

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const moldau::ByteView input(reinterpret_cast<const std::byte*>(data), size);
  moldau::tiers::fuzz_manifest(input);
  moldau::tiers::fuzz_metadata(input);
  moldau::tiers::fuzz_restore_point(input);
  moldau::tiers::fuzz_segment(input);
  return 0;
}
