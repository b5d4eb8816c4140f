#include "quorum/metadata_state.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "metadata/image_changes.h"
#include "quorum/snapshots.h"

namespace moldau::quorum {

using runtime::task;
using Done = result<void, std::string>;

static std::unique_ptr<controller::Controller> make_controller(
    const std::optional<controller::ControllerOptions>& options, const metadata::MetadataImagePtr& start) {
  return options ? std::make_unique<controller::Controller>(*options, start) : nullptr;
}

MetadataState::MetadataState(std::unique_ptr<MetadataLog> log, MetadataStateOptions options, raft::LogHistory history,
                             metadata::MetadataImagePtr start)
    : log_(std::move(log)),
      options_(std::move(options)),
      history_(std::move(history)),
      controller_(make_controller(options_.controller, start)),
      loader_(start),
      image_(std::move(start)),
      feed_(options_.steps),
      committed_end_(history_.end()) {}

// --- start ---

task<result<std::unique_ptr<MetadataState>, std::string>> MetadataState::open(MetadataStateOptions options) {
  MOLDAU_CO_TRY(std::unique_ptr<MetadataLog> log, co_await MetadataLog::open(options.log));
  MOLDAU_CO_TRY(const SnapshotRead newest, co_await log->newest_snapshot());
  MOLDAU_CO_TRY(std::optional<raft::QuorumState> quorum_state, co_await log->read_state());
  MOLDAU_CO_TRY(raft::LogHistory history,
                raft::LogHistory::open(options.snapshots, newest.snapshot ? &*newest.snapshot : nullptr, newest.id));
  MOLDAU_CO_TRY(metadata::MetadataImagePtr image, image_of_snapshot(newest));
  std::unique_ptr<MetadataState> opened(
      new MetadataState(std::move(log), std::move(options), std::move(history), std::move(image)));
  opened->quorum_state_ = std::move(quorum_state);
  if (newest.snapshot && newest.id.end_offset == Offset(0)) {
    MOLDAU_CO_TRY(opened->first_records_, decode_records(newest.snapshot->records));
  }
  opened->loader().set_kraft_version(opened->history_.quorum().kraft_version);
  MOLDAU_CO_CHECK(co_await opened->log_->replay(
      opened->history_.end(), [&opened](const raft::MetadataBatch& batch) { return opened->take(batch); }));
  co_return opened;
}

Done MetadataState::take(const raft::MetadataBatch& batch) {
  MOLDAU_CHECK(history_.append(batch));
  pending_.push_back({batch});
  return {};
}

task<Done> MetadataState::begin() {
  MOLDAU_CO_CHECK(co_await log_->begin(history_.end()));
  log_->serve_until(history_.end());
  history_.start_clock(wall_clock_ms());
  is_open_ = true;
  co_return Done{};
}

// --- the log ---

task<result<void, AppendFailure>> MetadataState::append(ByteView batches, LeaderEpoch epoch, bool flushes) {
  const auto read = raft::read_batches(batches);
  if (!read) co_return fail(AppendFailure{read.error()});
  const ByteView whole = batches.first(read->valid_bytes);
  if (const auto appended = flushes ? co_await log_->append(whole, epoch) : co_await log_->append_copy(whole, epoch);
      !appended)
    co_return fail(appended.error());
  for (const raft::MetadataBatch& batch : read->batches) {
    // A leader's history has its own batches already.
    if (batch.base_offset >= history_.end())
      if (const Done taken = history_.append(batch); !taken) co_return fail(AppendFailure{taken.error()});
    pending_.push_back({batch});
  }
  log_->serve_until(history_.end());
  co_return result<void, AppendFailure>{};
}

Done MetadataState::replay(Pending& next) {
  const raft::MetadataBatch& batch = next.batch;
  ++replayed_;
  if (batch.is_control) {
    loader().set_kraft_version(history_.quorum().kraft_version);
  } else {
    MOLDAU_TRY(const metadata::MetadataRecords records, decode_records(batch.data));
    MOLDAU_TRY(next.published, controller_
                                   ? controller_->replay(records, batch.base_offset, batch.epoch, batch.timestamp_ms)
                                   : loader_.load(records, batch.base_offset, batch.epoch, batch.timestamp_ms));
  }
  next.is_whole = !loader().is_in_transaction();
  return {};
}

Done MetadataState::replay_all() {
  while (replayed_ < pending_.size()) MOLDAU_CHECK(replay(pending_[replayed_]));
  return {};
}

Done MetadataState::commit(Offset high_watermark) {
  const bool takes_all = MOLDAU_MUTANT("uncommitted-metadata-applied");
  size_t in_image = 0;
  for (size_t i = 0; i < pending_.size(); ++i) {
    Pending& next = pending_[i];
    if (next.batch.next_offset() > high_watermark && !takes_all) break;
    if (i == replayed_) MOLDAU_CHECK(replay(next));
    committed_end_ = std::max(committed_end_, next.batch.next_offset());
    if (next.is_whole) in_image = i + 1;
    if (!next.published) continue;
    image_ = next.published->image;
    feed_.publish(std::move(*next.published));
  }
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<ptrdiff_t>(in_image));
  replayed_ -= in_image;
  advanced_.notify_all();
  return {};
}

// What was replayed behind the image is forgotten, and replayed again when its time comes.
void MetadataState::start_loading_from_image() {
  for (Pending& pending : pending_) pending.published.reset();
  replayed_ = 0;
  if (controller_) controller_ = make_controller(options_.controller, image_);
  loader_ = metadata::MetadataLoader(image_);
  loader().set_kraft_version(history_.quorum().kraft_version);
}

task<Done> MetadataState::truncate(raft::Observer::Truncate leader) {
  MOLDAU_CO_TRY(const Offset end, co_await log_->truncate_to(leader));
  if (end < committed_end_)
    co_return fail(
        fmt::format("the leader's log differs from offset {} on, but this node has applied everything below {}. The "
                    "controllers have lost committed metadata. Restart this node to take their state",
                    end, committed_end_));
  history_.truncate(end);
  while (!pending_.empty() && pending_.back().batch.base_offset >= end) pending_.pop_back();
  if (replayed_ > pending_.size() && !MOLDAU_MUTANT("decisions-outlive-their-epoch")) start_loading_from_image();
  co_return Done{};
}

// The snapshot is on disk before the log that it replaces goes. A restart in between finds both, and begins the log
// behind the snapshot.
task<Done> MetadataState::start_from(raft::SnapshotId id, Bytes snapshot) {
  SnapshotRead read{.id = id};
  MOLDAU_CO_TRY(read.snapshot, raft::read_snapshot(snapshot));
  MOLDAU_CO_TRY(raft::LogHistory history, raft::LogHistory::open(options_.snapshots, &*read.snapshot, id));
  MOLDAU_CO_TRY(metadata::MetadataImagePtr image, image_of_snapshot(read));
  MOLDAU_CO_CHECK(co_await log_->write_snapshot(id, std::move(snapshot)));
  MOLDAU_CO_CHECK(co_await log_->begin_behind(id));
  history_ = std::move(history);
  history_.start_clock(wall_clock_ms());
  pending_.clear();
  committed_end_ = id.end_offset;
  metadata::PublishedMetadata published{image, metadata::changes_between(*image_, *image)};
  image_ = std::move(image);
  start_loading_from_image();
  feed_.publish(std::move(published));
  advanced_.notify_all();
  co_return Done{};
}

// --- the rest ---

task<bool> MetadataState::reached(Offset offset, int64_t deadline_us) {
  while (committed_end_ <= offset && !stopping_)
    if (!co_await advanced_.wait_until(deadline_us)) break;
  co_return committed_end_ > offset;
}

task<void> MetadataState::maintain() {
  const runtime::Mutex::Held held = co_await changing_.lock();
  // A snapshot cannot hold half of a metadata transaction.
  const bool is_in_transaction = !pending_.empty() && pending_.front().batch.base_offset < committed_end_;
  if (!is_open_ || stopping_ || is_in_transaction) co_return;
  co_await maintain_snapshots(*log_, history_, image(), committed_end_, options_.retention, wall_clock_ms());
}

task<void> MetadataState::stop() {
  stopping_ = true;
  advanced_.notify_all();
  co_await feed_.stop();
  const runtime::Mutex::Held held = co_await changing_.lock();
  co_await log_->close();
}

}  // namespace moldau::quorum
