#include "quorum/metadata_state.h"

#include <algorithm>

#include "base/log.h"
#include "metadata/cluster_features.h"
#include "metadata/image_changes.h"
#include "protocol/record_frame.h"
#include "quorum/raft/format.h"
#include "quorum/raft/quorum.h"
#include "quorum/snapshots.h"
#include "storage/state_file.h"

namespace moldau::quorum {

using runtime::task;
using Status = result<void, std::string>;

static std::unique_ptr<controller::Controller> make_controller(
    const std::optional<controller::ControllerOptions>& options, const metadata::MetadataImagePtr& initial_image) {
  return options ? std::make_unique<controller::Controller>(*options, initial_image) : nullptr;
}

// Decodes only the FeatureLevelRecords. Invalid records are reported when they are replayed.
static void apply_feature_levels(const raft::MetadataBatch& batch, metadata::FeatureLevels& levels) {
  for (const Bytes& value : batch.data) {
    protocol::Reader reader(value);
    const auto frame = protocol::read_metadata_frame(reader);
    if (!frame || frame->type != protocol::FeatureLevelRecord::record_type) continue;
    const auto record = metadata::decode_record(value);
    if (!record) continue;
    const auto& feature = std::get<protocol::FeatureLevelRecord>(record->message);
    if (feature.feature_level == 0)
      levels.erase(feature.name);
    else
      levels.insert_or_assign(feature.name, feature.feature_level);
  }
}

// A controller could become the leader, so it must know every level. A broker goes on fetching, because it can wait
// for the downgrade of one of Kafka's features (server/startup/registration.h).
static Status check_features(const metadata::FeatureLevels& levels, bool is_controller) {
  if (!is_controller && !levels.contains(metadata::moldau_version_feature)) return {};
  if (auto unsupported = metadata::unsupported_features(levels)) return fail(std::move(*unsupported));
  return {};
}

MetadataState::MetadataState(std::unique_ptr<MetadataLog> log, MetadataStateOptions options, raft::LogHistory history,
                             metadata::MetadataImagePtr initial_image)
    : log_(std::move(log)),
      options_(std::move(options)),
      history_(std::move(history)),
      controller_(make_controller(options_.controller, initial_image)),
      loader_(initial_image),
      image_(std::move(initial_image)),
      publisher_(options_.steps),
      committed_end_(history_.end()) {}

// --- startup ---

task<load_result<std::unique_ptr<MetadataState>>> MetadataState::open(MetadataStateOptions options,
                                                                      bool was_log_replaced) {
  MOLDAU_CO_TRY(std::unique_ptr<MetadataLog> log, co_await MetadataLog::open(options.log, options.has_peers));
  MOLDAU_CO_TRY(const LoadedSnapshot newest, co_await log->latest_snapshot());
  MOLDAU_CO_TRY(raft::LogHistory history,
                raft::LogHistory::open(options.snapshots, newest.snapshot ? &*newest.snapshot : nullptr, newest.id));
  // The checksums match, so these records are as they were written, for example by a newer release.
  auto image = image_of_snapshot(newest);
  if (!image) co_return fail(LoadFailure(std::move(image.error()), false));
  std::unique_ptr<MetadataState> opened(
      new MetadataState(std::move(log), std::move(options), std::move(history), std::move(*image)));
  MOLDAU_CO_CHECK(co_await opened->check_cluster_id());
  MOLDAU_CO_CHECK(co_await opened->read_quorum_state());
  if (newest.snapshot && newest.id.end_offset == Offset(0)) {
    MOLDAU_CO_TRY(opened->bootstrap_records_, decode_records(newest.snapshot->records));
  }
  opened->loader().set_kraft_version(opened->history_.quorum().kraft_version);
  MOLDAU_CO_CHECK(co_await opened->log_->replay(opened->history_.end(), [&opened](const raft::MetadataBatch& batch) {
    return opened->add_recovered_batch(batch);
  }));
  metadata::FeatureLevels levels = opened->image_->features;
  for (const PendingBatch& pending : opened->pending_) apply_feature_levels(pending.batch, levels);
  if (Status known = check_features(levels, opened->controller_ != nullptr); !known)
    co_return fail(LoadFailure(std::move(known.error()), false));
  MOLDAU_CO_CHECK(co_await opened->check_against_seal(was_log_replaced));
  co_return opened;
}

// Checks the cluster ID stored in the log's state file. Without it, a log from another cluster could go undetected:
// Kafka's log files do not record the cluster ID, and logs from different clusters can have matching offsets and
// epochs.
task<Status> MetadataState::check_cluster_id() {
  const auto state =
      co_await storage::read_state(options_.log.environment->files(), options_.log.directory, raft::cluster_id_key);
  const std::string stored_id = state.value_or(std::nullopt).value_or("");
  has_cluster_id_ = stored_id == options_.cluster_id;
  if (stored_id.empty() || has_cluster_id_ || !options_.has_peers) co_return Status{};
  co_return fail(
      fmt::format("the metadata log in {} has a different cluster ID than meta.properties. Restore the correct log; "
                  "or, if the cluster ID was changed intentionally, remove {} from that directory",
                  options_.log.directory, state_file));
}

task<load_result<>> MetadataState::read_quorum_state() {
  if (controller_)
    seal_file_ = co_await VoterSealFile::read(options_.log.environment->files(), options_.log.health->path());
  const std::optional<raft::QuorumState> sealed_state = seal_file_ ? seal_file_->seal().state : std::nullopt;
  auto file_state = co_await log_->read_quorum_state_file();
  if (!file_state && !sealed_state) co_return fail(std::move(file_state.error()));
  if (!file_state) log_warning("quorum-state cannot be read: using its copy in {}", seal_file_->path());
  state_in_file_ = file_state.value_or(std::nullopt);
  quorum_state_ = raft::newer_state(sealed_state, state_in_file_);
  co_return load_result<>{};
}

task<load_result<>> MetadataState::check_against_seal(bool was_log_replaced) {
  if (!seal_file_) co_return load_result<>{};
  if (options_.has_peers && quorum_state_ && history_.last_epoch().value() > quorum_state_->leader_epoch)
    co_return fail(
        fmt::format("the metadata log in {} has leader epoch {}, but this node has never been in an epoch above {}",
                    options_.log.directory, history_.last_epoch(), quorum_state_->leader_epoch));
  // Reject an implausibly high epoch. The other voters would adopt it, and further elections could overflow the int32
  // range.
  if (quorum_state_ && quorum_state_->leader_epoch - history_.last_epoch().value() > INT32_MAX / 4)
    co_return fail(fmt::format("quorum-state in {} has the implausible epoch {}: remove the file",
                               options_.log.directory, quorum_state_->leader_epoch));
  const raft::VoterSeal& seal = seal_file_->seal();
  // On a single controller, the caller reports an empty log with a more specific error.
  const bool is_reported_by_caller = !options_.has_peers && options_.has_partitions && history_.end() == Offset(0);
  if (is_missing_committed_records() && !was_log_replaced && !is_reported_by_caller)
    co_return fail(fmt::format(
        "the metadata log in {} ends at offset {}, but everything below offset {} was committed. Nothing was changed. "
        "Restore the directory from a backup; or, to continue without the missing changes, remove {}",
        options_.log.directory, history_.end(), seal.committed_end, seal_file_->path()));
  const bool has_lost_state =
      history_.end() < seal.flushed_end || (history_.end() > Offset(0) ? !quorum_state_ : options_.has_partitions);
  if (options_.has_peers && seal_file_->was_copied())
    log_warning(
        "{} was copied or restored from a backup. Until this node has caught up with a leader, its vote counts only in "
        "unanimous elections",
        options_.log.health->path());
  MOLDAU_CO_TRY(const bool has_blank_marker, co_await log_->has_marker(raft::blank_log_key));
  is_blank_ =
      has_blank_marker || (options_.has_peers && (was_log_replaced || has_lost_state || seal_file_->was_copied()));
  co_return load_result<>{};
}

task<Status> MetadataState::save_quorum_state(raft::QuorumState state) {
  if (seal_file_) MOLDAU_CO_CHECK(co_await seal_file_->save_state(state));
  co_return co_await log_->write_quorum_state_file(raft::write_quorum_state(state));
}

Status MetadataState::add_recovered_batch(const raft::MetadataBatch& batch) {
  MOLDAU_CHECK(history_.append(batch));
  pending_.push_back({batch});
  return {};
}

task<Status> MetadataState::open_for_writing() {
  MOLDAU_CO_CHECK(co_await log_->open_for_writing(history_.end()));
  if (is_blank_) MOLDAU_CO_CHECK(co_await log_->set_marker(raft::blank_log_key, true));
  if (options_.has_peers && !has_cluster_id_) {
    const auto written = co_await storage::write_state(options_.log.environment->files(), options_.log.directory,
                                                       raft::cluster_id_key, options_.cluster_id);
    if (!written) log_warning("{}", written.error().message());
  }
  // Do not advance the flushed offset to the log end offset: after a crash, the log may contain records that were never
  // flushed.
  if (seal_file_)
    MOLDAU_CO_CHECK(co_await seal_file_->open_for_writing(std::min(seal_file_->seal().flushed_end, history_.end())));
  if (quorum_state_ != state_in_file_) MOLDAU_CO_CHECK(co_await save_quorum_state(*quorum_state_));
  log_->set_fetchable_end(history_.end());
  history_.start_snapshot_timer(wall_clock_ms());
  is_open_ = true;
  co_return Status{};
}

// --- log ---

// The batch CRC does not cover the base offset or leader epoch, so validate them here. Compares against the on-disk log
// end offset, because a leader's LogHistory already includes the batches being appended.
result<void, AppendFailure> MetadataState::validate_offsets_and_epochs(const std::vector<raft::MetadataBatch>& batches,
                                                                       LeaderEpoch epoch) const {
  if (batches.empty()) return fail(AppendFailure{"the leader's records contain no complete batch", true});
  Offset expected_offset = log_->end();
  LeaderEpoch previous_epoch = history_.last_epoch();
  for (const raft::MetadataBatch& batch : batches) {
    if (batch.base_offset != expected_offset || batch.epoch < previous_epoch || batch.epoch > epoch)
      return fail(
          AppendFailure{fmt::format("the leader's batch at offset {} in epoch {} cannot follow offset {} in epoch {}",
                                    batch.base_offset, batch.epoch, expected_offset - 1, previous_epoch),
                        true});
    expected_offset = batch.next_offset();
    previous_epoch = batch.epoch;
  }
  return {};
}

task<result<void, AppendFailure>> MetadataState::append(ByteView batches, LeaderEpoch epoch, bool flush) {
  const auto parsed = raft::read_batches(batches);
  if (!parsed)
    co_return fail(
        AppendFailure{.message = "the leader's records are corrupt: " + parsed.error(), .is_retriable = true});
  MOLDAU_CO_CHECK(validate_offsets_and_epochs(parsed->batches, epoch));
  metadata::FeatureLevels levels;
  for (const raft::MetadataBatch& batch : parsed->batches) apply_feature_levels(batch, levels);
  if (const Status known = check_features(levels, controller_ != nullptr); !known)
    co_return fail(AppendFailure{known.error()});
  const ByteView complete_batches = batches.first(parsed->valid_bytes);
  if (const auto appended = flush ? co_await log_->append(complete_batches, epoch)
                                  : co_await log_->append_without_flush(complete_batches, epoch);
      !appended)
    co_return fail(appended.error());
  for (const raft::MetadataBatch& batch : parsed->batches) {
    // On the leader, the batch was added to the LogHistory when it was built.
    if (batch.base_offset >= history_.end())
      if (const Status recorded = history_.append(batch); !recorded) co_return fail(AppendFailure{recorded.error()});
    pending_.push_back({batch});
  }
  if (seal_file_ && flush) seal_file_->record_flushed(log_->end());
  log_->set_fetchable_end(history_.end());
  co_return result<void, AppendFailure>{};
}

Status MetadataState::replay(PendingBatch& pending) {
  const raft::MetadataBatch& batch = pending.batch;
  ++replayed_count_;
  if (batch.is_control) {
    loader().set_kraft_version(history_.quorum().kraft_version);
  } else {
    MOLDAU_TRY(const metadata::MetadataRecords records, decode_records(batch.data));
    MOLDAU_TRY(pending.published, controller_
                                      ? controller_->replay(records, batch.base_offset, batch.epoch, batch.timestamp_ms)
                                      : loader_.load(records, batch.base_offset, batch.epoch, batch.timestamp_ms));
  }
  pending.is_complete = !loader().is_in_transaction();
  return {};
}

Status MetadataState::replay_all() {
  while (replayed_count_ < pending_.size()) MOLDAU_CHECK(replay(pending_[replayed_count_]));
  return {};
}

static bool is_unfenced(const metadata::MetadataImage& image, int32_t id) {
  const metadata::Broker* broker = image.find_broker(id);
  return broker != nullptr && !broker->fenced;
}

Status MetadataState::commit(Offset high_watermark) {
  size_t applied_count = 0;
  for (size_t i = 0; i < pending_.size(); ++i) {
    PendingBatch& pending = pending_[i];
    if (pending.batch.next_offset() > high_watermark) break;
    if (i == replayed_count_) MOLDAU_CHECK(replay(pending));
    committed_end_ = std::max(committed_end_, pending.batch.next_offset());
    if (pending.is_complete) applied_count = i + 1;
    if (!pending.published) continue;
    if (is_unfenced(*image_, options_.node_id)) {
      const bool is_fenced = !is_unfenced(*pending.published->image, options_.node_id);
      image_when_fenced_ = is_fenced ? pending.published->image : nullptr;
    }
    image_ = pending.published->image;
    publisher_.publish(std::move(*pending.published));
  }
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<ptrdiff_t>(applied_count));
  replayed_count_ -= applied_count;
  if (seal_file_) seal_file_->record_committed(std::min(committed_end_, seal_file_->seal().flushed_end));
  advanced_.notify_all();
  return {};
}

// Discards state replayed past the committed image. The remaining batches are replayed again when needed.
void MetadataState::reset_loader() {
  for (PendingBatch& pending : pending_) pending.published.reset();
  replayed_count_ = 0;
  if (controller_) controller_ = make_controller(options_.controller, image_);
  loader_ = metadata::MetadataLoader(image_);
  loader().set_kraft_version(history_.quorum().kraft_version);
}

result<void, AppendFailure> MetadataState::check_truncation(Offset end, LeaderEpoch epoch) const {
  // Raft never truncates committed records (Raft paper, section 5.4), so such a truncation means that the leader has
  // lost data, and a controller normally refuses it. On a broker, or after `moldau storage take-over` (recognized by
  // its jump in the epoch), the leader's log is authoritative. Even then, applied records cannot be rolled back without
  // a restart.
  const bool is_leader_authoritative =
      !seal_file_ || epoch.value() - history_.last_epoch().value() >= raft::takeover_epoch_increment / 2;
  if (is_leader_authoritative && end < committed_end_)
    return fail(AppendFailure{
        fmt::format("the leader's log diverges at offset {}, but this node has applied all records below offset {}. "
                    "The controllers have lost committed metadata. Restart this node to adopt their state",
                    end, committed_end_)});
  const Offset committed =
      std::max(committed_end_, std::min(seal_file_ ? seal_file_->seal().committed_end : Offset(0), history_.end()));
  if (is_leader_authoritative || end >= committed) return {};
  return fail(AppendFailure{fmt::format("the metadata quorum leader is missing committed offsets {} to {}; refusing to "
                                        "truncate. To keep them, stop the other controllers and start them with empty "
                                        "metadata logs. To accept their loss, stop this node and remove {}",
                                        end, committed - 1, seal_file_->path()),
                            true});
}

task<result<void, AppendFailure>> MetadataState::truncate(raft::Observer::Truncate diverging, LeaderEpoch epoch) {
  const Offset offset = log_->truncation_offset(diverging);
  MOLDAU_CO_CHECK(check_truncation(offset, epoch));
  if (seal_file_ && offset < history_.end()) seal_file_->record_truncation(offset);
  const auto truncated = co_await log_->truncate_to(offset);
  if (!truncated) co_return fail(AppendFailure{truncated.error()});
  const Offset end = *truncated;
  history_.truncate(end);
  while (!pending_.empty() && pending_.back().batch.base_offset >= end) pending_.pop_back();
  // A former leader has replayed uncommitted records into its controller. If any of those records were truncated,
  // rebuild the controller's state.
  if (replayed_count_ > pending_.size()) reset_loader();
  co_return result<void, AppendFailure>{};
}

task<result<void, AppendFailure>> MetadataState::install_snapshot(raft::SnapshotId id, Bytes snapshot,
                                                                  LeaderEpoch epoch) {
  MOLDAU_CO_CHECK(check_truncation(id.end_offset, epoch));
  auto parsed = raft::read_snapshot(snapshot);
  if (!parsed) co_return fail(AppendFailure{"the leader's snapshot is corrupt: " + parsed.error(), true});
  if (const Status loaded = co_await load_snapshot({id, std::move(*parsed)}, std::move(snapshot)); !loaded)
    co_return fail(AppendFailure{loaded.error()});
  co_return result<void, AppendFailure>{};
}

// Persists the snapshot before deleting the log that it replaces. After a crash in between, recovery finds both and
// restarts the log at the snapshot's end offset.
task<Status> MetadataState::load_snapshot(LoadedSnapshot loaded, Bytes bytes) {
  const raft::SnapshotId id = loaded.id;
  MOLDAU_CO_TRY(raft::LogHistory history, raft::LogHistory::open(options_.snapshots, &*loaded.snapshot, id));
  MOLDAU_CO_TRY(metadata::MetadataImagePtr image, image_of_snapshot(loaded));
  MOLDAU_CO_CHECK(check_features(image->features, controller_ != nullptr));
  if (seal_file_ && id.end_offset < history_.end()) seal_file_->record_truncation(id.end_offset);
  MOLDAU_CO_CHECK(co_await log_->write_snapshot(id, std::move(bytes)));
  MOLDAU_CO_CHECK(co_await log_->truncate_to_snapshot(id));
  if (seal_file_) seal_file_->record_flushed(id.end_offset);
  history_ = std::move(history);
  history_.start_snapshot_timer(wall_clock_ms());
  pending_.clear();
  committed_end_ = id.end_offset;
  metadata::PublishedMetadata published{image, metadata::changes_between(*image_, *image)};
  image_ = std::move(image);
  image_when_fenced_ = nullptr;
  reset_loader();
  publisher_.publish(std::move(published));
  advanced_.notify_all();
  co_return Status{};
}

// --- waiting, maintenance and shutdown ---

task<bool> MetadataState::wait_for_offset(Offset offset, int64_t deadline_us) {
  while (committed_end_ <= offset && !stopping_)
    if (!co_await advanced_.wait_until(deadline_us)) break;
  co_return committed_end_ > offset;
}

task<void> MetadataState::run_maintenance() {
  const runtime::Mutex::Guard guard = co_await log_mutex_.lock();
  // A snapshot cannot contain a partial metadata transaction (KIP-868).
  const bool is_in_transaction = !pending_.empty() && pending_.front().batch.base_offset < committed_end_;
  if (!is_open_ || stopping_ || is_in_transaction) co_return;
  co_await maintain_snapshots(*options_.log.environment, *log_, history_, image(), committed_end_, options_.retention,
                              wall_clock_ms());
}

task<void> MetadataState::stop() {
  stopping_ = true;
  advanced_.notify_all();
  co_await publisher_.stop();
  const runtime::Mutex::Guard guard = co_await log_mutex_.lock();
  co_await log_->close();
}

}  // namespace moldau::quorum
