#include "tiers/restore/partition_restore.h"

#include "protocol/delivery_headers.h"
#include "protocol/topic_name.h"
#include "storage/producers/producer_snapshot.h"
#include "tiers/catalog/plans.h"

namespace moldau::tiers {

using runtime::task;

namespace {

task<log_result<storage::RemotePrefix>> get_last_prefix(const PartitionRestoreInput& input) {
  const std::string key = object_key(input.target.topic, {input.target.topic_id, input.target.partition},
                                     input.backup.segments.back(), ObjectKind::manifest);
  MOLDAU_CO_TRY(const Manifest manifest, co_await get_manifest(input.store, key));
  co_return co_await get_prefix_after(input.store, manifest.segment, input.backup.log_start);
}

task<log_result<>> start_log(const PartitionRestoreInput& input, LogWriter& writer) {
  const PartitionBackup& backup = input.backup;
  storage::RemotePrefix prefix{backup.log_start, backup.segments_end(), backup.history().epochs};
  if (!backup.segments.empty()) {
    log_result<storage::RemotePrefix> last = co_await confirm_damage([&] { return get_last_prefix(input); });
    if (last)
      prefix.producer_snapshot = std::move(last->producer_snapshot);
    else if (is_lost_object(last.error()))
      MOLDAU_CO_CHECK(input.on_loss(std::move(last.error())));
    else
      co_return fail(std::move(last.error()));
  }
  co_return co_await writer.start(std::move(prefix));
}

task<log_result<std::vector<LoweredOffset>>> write_log(const PartitionRestoreInput& input, LogWriter& writer) {
  const auto positions = std::make_shared<Positions>(input.target.topic == protocol::share_group_state_topic);
  if (input.logs != nullptr) writer.on_batch = [positions](ByteView batch) { positions->replay(batch); };
  MOLDAU_CO_CHECK(co_await start_log(input, writer));
  for (const Extent& extent : input.backup.extents) {
    log_result<Bytes> batches = co_await input.reader.read(extent);
    if (batches) {
      MOLDAU_CO_CHECK(co_await writer.append(*batches));
    } else if (is_lost_object(batches.error())) {
      MOLDAU_CO_CHECK(input.on_loss(std::move(batches.error())));
      MOLDAU_CO_CHECK(co_await writer.skip_lost_records(extent.to));
    } else {
      co_return fail(std::move(batches.error()));
    }
    input.on_read(extent.size_bytes);
  }
  MOLDAU_CO_CHECK(co_await writer.end_transactions(input.backup.end, input.backup.committing, input.leader_epoch));
  std::vector<LoweredOffset> lowered;
  if (input.logs != nullptr)
    MOLDAU_CO_CHECK(co_await writer.append_records(positions->lower(*input.logs, lowered), input.leader_epoch));
  MOLDAU_CO_CHECK(co_await writer.close());
  co_return lowered;
}

}  // namespace

task<log_result<std::vector<LoweredOffset>>> restore_partition(const PartitionRestoreInput& input) {
  LogWriter writer(input.environment, input.target);
  log_result<std::vector<LoweredOffset>> written = co_await write_log(input, writer);
  if (!written) (void)co_await writer.discard();
  co_return written;
}

task<log_result<SegmentsOnly>> find_segments_only(objects::ObjectStore& store, const StoredPartition& stored,
                                                  LeaderEpoch epoch_limit) {
  RemoteLog remote;
  MOLDAU_CO_TRY(const std::vector<RemoteSegment> segments,
                co_await read_manifests(store, unrecorded_manifests(remote, stored.objects)));
  const RemoteSegment* newest = nullptr;
  const auto rank = [](const RemoteSegment& segment) { return std::pair(segment.last_epoch(), segment.end_offset); };
  for (const RemoteSegment& segment : segments) {
    if (segment.last_epoch() >= epoch_limit || !has_all_objects(segment, stored.objects)) continue;
    remote.add(segment, Offset(0));
    remote.change_state(segment.id, SegmentState::copied);
    if (newest == nullptr || rank(segment) > rank(*newest)) newest = &segment;
  }
  SegmentsOnly found;
  if (newest == nullptr) co_return found;
  MOLDAU_CO_TRY(const storage::RemotePrefix prefix,
                co_await confirm_damage([&] { return get_prefix_after(store, *newest, Offset(0)); }));
  const History history{prefix.epochs, prefix.end};
  const std::vector<Span> spans = remote.spans({Offset(0), prefix.end}, history);
  if (spans.empty()) co_return found;
  PartitionBackup& backup = found.backup;
  backup.log_start = std::max(spans.front().from, history.epochs.earliest()->start_offset);
  backup.end = spans.back().to;
  backup.epochs.assign(history.epochs.entries().begin(), history.epochs.entries().end());
  for (const Span& span : spans)
    backup.segments.push_back({span.segment->id, span.segment->base_offset, span.to, span.segment->size_bytes});
  found.gaps = remote.gaps({backup.log_start, backup.end}, history);
  for (const storage::SnapshotProducer producer : storage::decode_snapshot(prefix.producer_snapshot).value())
    if (!protocol::is_schedule_producer(producer.id))
      found.max_producer_id = std::max(found.max_producer_id, producer.id.value());
  co_return found;
}

}  // namespace moldau::tiers
