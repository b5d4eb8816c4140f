#include "tiers/restore/partition_restore.h"

#include <set>

#include "storage/checkpoints.h"
#include "tiers/catalog/plans.h"
#include "tiers/restore/partition_plan.h"

namespace moldau::tiers {

using runtime::task;

namespace {

// One attempt. Fails with ENOENT if a listed tail is gone, which happens while a drill reads a running cluster's store.
class PartitionRestore {
 public:
  PartitionRestore(const PartitionRestoreInput& input, const StoredPartition& stored)
      : input_(input),
        stored_(stored),
        log_{.tails = stored.tails, .history = {.end = Offset(INT64_MAX)}, .is_tiered = input.target.config.is_tiered},
        writer_(input.environment, input.target) {}

  task<log_result<RestoredPartition>> run() {
    const log_result<> written = co_await write();
    if (written) co_return std::move(restored_);
    (void)co_await writer_.discard();
    co_return fail(storage::Error(written.error()));
  }

 private:
  task<log_result<>> write();
  task<log_result<>> read_segments();
  task<log_result<>> read_segment(ObjectName name, std::string key);
  task<log_result<>> find_history();
  task<log_result<>> start_log();
  task<log_result<>> append_tails();
  task<log_result<std::optional<TailContents>>> read_tail(Tail tail);
  task<log_result<SegmentIndexes>> read_indexes(RemoteSegmentPtr segment) {
    return confirm_damage([this, segment] { return get_indexes(input_.store, *segment); });
  }
  void report_losses();
  [[nodiscard]] LeaderEpoch highest_epoch() const;

  const PartitionRestoreInput& input_;
  const StoredPartition& stored_;
  StoredLog log_;
  PartitionPlan plan_;
  LogWriter writer_;
  RestoredPartition restored_;
  Offset tails_end_;
  LeaderEpoch broken_epoch_{0};                                   // the highest of a broken segment
  std::vector<std::pair<OffsetRange, std::string>> broken_keys_;  // with what is wrong
  std::map<std::string, std::string> damaged_tails_;              // what is wrong, by key
};

task<log_result<>> PartitionRestore::read_segment(ObjectName name, std::string key) {
  const OffsetRange unknown{name.base_offset, name.base_offset};
  const auto manifest = co_await confirm_damage([&] { return get_manifest(input_.store, key); });
  if (!manifest && is_not_found(manifest.error())) co_return log_result<>{};  // retention is running
  if (!manifest && !is_damage(manifest.error())) co_return fail(storage::Error(manifest.error()));
  if (!manifest) {
    log_.broken.push_back({unknown, true});
    broken_keys_.emplace_back(unknown, manifest.error().message);
    co_return log_result<>{};
  }
  const RemoteSegment& segment = manifest->segment;
  const auto indexes = std::ranges::lower_bound(stored_.objects, object_key(segment, ObjectKind::indexes), {},
                                                &objects::ObjectInfo::key);
  if (has_all_objects(segment, stored_.objects) && indexes->size_bytes == manifest->indexes_size_bytes()) {
    log_.segments.push_back(std::make_shared<const RemoteSegment>(segment));
    co_return log_result<>{};
  }
  // A manifest on its own is one whose upload took effect after the leader had given up and deleted the rest.
  const auto is_listed = [&](ObjectKind kind) {
    return std::ranges::binary_search(stored_.objects, object_key(segment, kind), {}, &objects::ObjectInfo::key);
  };
  if (!is_listed(ObjectKind::log) && !is_listed(ObjectKind::indexes)) {
    log_.broken.push_back({unknown});
    co_return log_result<>{};
  }
  const OffsetRange offsets{segment.base_offset, segment.end_offset};
  log_.broken.push_back({offsets, true});
  broken_keys_.emplace_back(offsets, fmt::format("an object of {} is missing or has the wrong size", key));
  broken_epoch_ = std::max(broken_epoch_, segment.last_epoch());
  co_return log_result<>{};
}

task<log_result<>> PartitionRestore::read_segments() {
  std::vector<std::pair<ObjectName, std::string>> manifests;
  std::map<Uuid, Offset> without_manifest;
  for (const objects::ObjectInfo& object : stored_.objects) {
    const ObjectName name = *parse_object_key(object.key);
    if (name.kind == ObjectKind::manifest) manifests.emplace_back(name, object.key);
    without_manifest[name.segment_id] = name.base_offset;
  }
  for (const auto& [name, key] : manifests) without_manifest.erase(name.segment_id);
  for (const auto& [id, base_offset] : without_manifest) log_.broken.push_back({{base_offset, base_offset}});
  co_return co_await for_each_concurrently(
      manifests.size(), [&](size_t i) { return read_segment(manifests[i].first, manifests[i].second); });
}

// Null if the tail is damaged.
task<log_result<std::optional<TailContents>>> PartitionRestore::read_tail(Tail tail) {
  if (damaged_tails_.contains(tail.key())) co_return std::nullopt;
  log_result<TailContents> contents = co_await get_tail(input_.store, tail);
  if (contents) co_return std::move(*contents);
  if (!is_damage(contents.error())) co_return fail(std::move(contents.error()));
  damaged_tails_[tail.key()] = contents.error().message;
  co_return std::nullopt;
}

// The newest history wins. Every tail and every segment holds the leader epochs of the replica that wrote it.
task<log_result<>> PartitionRestore::find_history() {
  LeaderEpochs& epochs = log_.history.epochs;
  std::ranges::sort(log_.tails, std::greater(), &Tail::recency);
  for (const Tail& tail : log_.tails) {
    MOLDAU_CO_TRY(std::optional<TailContents> contents, co_await read_tail(tail));
    if (!contents) continue;
    epochs = std::move(contents->epochs);
    log_.log_start = tail.log_start;
    break;
  }
  std::ranges::sort(log_.segments, {}, [](const RemoteSegmentPtr& segment) {
    return std::tuple(segment->last_epoch(), segment->end_offset, segment->id);
  });
  if (log_.segments.empty() || (epochs.latest() && epochs.latest()->epoch >= log_.segments.back()->last_epoch()))
    co_return log_result<>{};
  const RemoteSegmentPtr newest = log_.segments.back();
  const auto indexes = co_await read_indexes(newest);
  if (!indexes && !is_damage(indexes.error())) co_return fail(storage::Error(indexes.error()));
  epochs =
      indexes ? storage::decode_leader_epochs(indexes->files.leader_epochs).value_or(LeaderEpochs()) : LeaderEpochs();
  if (epochs.epoch_of(newest->end_offset - 1) != newest->last_epoch()) {
    RemoteLog remote;
    for (const RemoteSegmentPtr& segment : log_.segments) {
      remote.add(*segment, Offset(0));
      remote.change_state(segment->id, SegmentState::copied);
    }
    epochs = remote.infer_epochs({Offset(0), newest->end_offset}, newest->last_epoch());
  }
  if (epochs.earliest()) log_.log_start = std::max(log_.log_start, epochs.earliest()->start_offset);
  co_return log_result<>{};
}

task<log_result<>> PartitionRestore::start_log() {
  storage::RemotePrefix prefix{plan_.log_start, plan_.local_start, log_.history.epochs};
  if (plan_.last_segment != nullptr) {
    const auto indexes = co_await read_indexes(plan_.last_segment);
    if (!indexes && !is_damage(indexes.error())) co_return fail(storage::Error(indexes.error()));
    const auto after = indexes ? prefix_after(*indexes, plan_.log_start) : fail(std::string(indexes.error().message));
    if (after)
      prefix.producer_snapshot = after->producer_snapshot;
    else
      restored_.damage.push_back(
          fmt::format("the producers and open transactions at offset {} are unknown: {}", prefix.end, after.error()));
  }
  co_return co_await writer_.start(std::move(prefix));
}

task<log_result<>> PartitionRestore::append_tails() {
  std::vector<Tail> usable = plan_.tails;
  tails_end_ = plan_.local_start;
  for (bool has_found_damage = true; std::exchange(has_found_damage, false);) {
    std::erase_if(usable, [this](const Tail& tail) { return damaged_tails_.contains(tail.key()); });
    for (const Tail& tail : chain_from(tails_end_, usable)) {
      MOLDAU_CO_TRY(const std::optional<TailContents> contents, co_await read_tail(tail));
      has_found_damage = !contents;
      if (has_found_damage) break;
      MOLDAU_CO_CHECK(co_await writer_.append(contents->batches));
      tails_end_ = tail.to;
      input_.on_read(tail.size_bytes);
    }
  }
  co_return log_result<>{};
}

void PartitionRestore::report_losses() {
  std::vector<std::string>& damage = restored_.damage;
  for (const auto& [key, reason] : damaged_tails_) damage.push_back(reason);
  // A broken segment is harmless if other objects hold its records, as after an upload that was abandoned.
  for (const auto& [offsets, reason] : broken_keys_) {
    const bool is_needed = offsets.from >= tails_end_ || offsets.to > tails_end_ || !plan_.gaps.empty() ||
                           plan_.vanished.to > offsets.from;
    (is_needed ? damage : restored_.notes).push_back(reason);
  }
  for (const OffsetRange& gap : plan_.gaps)
    damage.push_back(fmt::format(
        "no complete segment holds offsets {} to {}. Consumers get an error there until they seek past them", gap.from,
        gap.to - 1));
  const LeaderEpoch last_epoch = log_.history.epochs.latest() ? log_.history.epochs.latest()->epoch : no_leader_epoch;
  Offset backup_end = tails_end_;
  for (const Tail& tail : log_.tails) {
    const bool is_damaged = damaged_tails_.contains(tail.key());
    if (!is_damaged && !is_in_history(tail, log_.history) && tail.writer <= last_epoch) continue;  // it was truncated
    const bool is_in_gap = std::ranges::any_of(
        plan_.gaps, [&](const OffsetRange& gap) { return tail.from < gap.to && gap.from < tail.to; });
    backup_end = std::max(backup_end, tail.to);
    if (is_damaged || (tail.from < tail.to && (tail.to > tails_end_ || is_in_gap)))
      restored_.unrestored.push_back(tail);
    if (is_damaged && tail.to <= tails_end_) restored_.misleading.push_back(tail);
  }
  if (backup_end > tails_end_)
    damage.push_back(fmt::format("offsets {} to {} are not restored, because no intact object holds offset {}",
                                 tails_end_, backup_end - 1, tails_end_));
  if (plan_.vanished.from < plan_.vanished.to)
    restored_.notes.push_back(fmt::format(
        "offsets {} to {} are not in the store. That is normal if retention or DeleteRecords removed them lately",
        plan_.vanished.from, plan_.vanished.to - 1));
  if (plan_.skips_segments)
    restored_.notes.push_back(fmt::format(
        "the segment at offset {} is missing, as after an interrupted upload, so the few later ones are not used",
        plan_.local_start));
}

LeaderEpoch PartitionRestore::highest_epoch() const {
  LeaderEpoch highest = std::max(input_.known_epoch, broken_epoch_);
  for (const Tail& tail : log_.tails) highest = std::max(highest, tail.writer);
  for (const RemoteSegmentPtr& segment : log_.segments) highest = std::max(highest, segment->last_epoch());
  return highest;
}

task<log_result<>> PartitionRestore::write() {
  MOLDAU_CO_CHECK(co_await read_segments());
  MOLDAU_CO_CHECK(co_await find_history());
  if (highest_epoch().value() > INT32_MAX / 2)
    co_return fail(storage::Error(protocol::ErrorCode::corrupt_message,
                                  fmt::format("the store has the implausible leader epoch {}", highest_epoch())));
  const LeaderEpoch epoch = restored_.leader_epoch = highest_epoch() + input_.epoch_margin;
  plan_ = plan_partition(log_);
  const auto positions = std::make_shared<Positions>(input_.target.topic == protocol::share_group_state_topic);
  if (input_.logs != nullptr) writer_.on_batch = [positions](ByteView batch) { positions->replay(batch); };
  MOLDAU_CO_CHECK(co_await start_log());
  MOLDAU_CO_CHECK(co_await append_tails());
  MOLDAU_CO_TRY(restored_.aborted_transactions, co_await writer_.abort_transactions(epoch));
  if (input_.logs != nullptr)
    MOLDAU_CO_CHECK(co_await writer_.append_records(positions->lower(*input_.logs, restored_.lowered_offsets), epoch));
  MOLDAU_CO_CHECK(co_await writer_.close());
  report_losses();
  restored_.offsets = {plan_.log_start, writer_.end(), writer_.epochs()};
  restored_.segments = log_.segments;
  restored_.has_remote_records = plan_.log_start < plan_.local_start;
  for (const RemoteSegmentPtr& segment : log_.segments)
    if (segment->end_offset > plan_.log_start) restored_.remote_bytes += segment->size_bytes;
  restored_.local_bytes = writer_.size_bytes();
  restored_.max_producer_id = writer_.max_producer_id();
  co_return log_result<>{};
}

}  // namespace

task<log_result<RestoredPartition>> restore_partition(const PartitionRestoreInput& input, StoredPartition stored) {
  constexpr int max_attempts = 20;
  for (int attempt = 1;; ++attempt) {
    PartitionRestore restore(input, stored);
    log_result<RestoredPartition> restored = co_await restore.run();
    if (restored || !is_not_found(restored.error()) || attempt == max_attempts) co_return restored;
    const PartitionId id{input.target.topic_id, input.target.partition};
    MOLDAU_CO_TRY(stored, co_await list_partition(input.store, input.target.topic, id));
  }
}

}  // namespace moldau::tiers
