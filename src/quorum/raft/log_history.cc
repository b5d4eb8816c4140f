#include "quorum/raft/log_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"

namespace moldau::raft {

static result<void, std::string> check_kraft_version(std::string_view source, int16_t version) {
  if (version <= max_kraft_version) return {};
  return fail(fmt::format("{} has kraft.version {}, but this release supports up to {}: use a newer Moldau", source,
                          version, max_kraft_version));
}

result<LogHistory, std::string> LogHistory::open(SnapshotPolicy policy, const Snapshot* snapshot, SnapshotId id) {
  LogHistory history(policy);
  if (snapshot == nullptr) return history;
  MOLDAU_CHECK(check_kraft_version("the directory", snapshot->kraft_version));
  const bool covers_log_records = id.end_offset > Offset(0);
  Quorum& quorum = history.changes_.front().quorum;
  quorum.kraft_version = snapshot->kraft_version;
  if (snapshot->voters) quorum.voters = *snapshot->voters;
  quorum.is_version_in_log = covers_log_records && snapshot->kraft_version > 0;
  quorum.are_voters_in_log = covers_log_records && snapshot->voters.has_value();
  history.latest_snapshot_ = id;
  history.end_ = id.end_offset;
  history.last_timestamp_ms_ = snapshot->last_contained_log_timestamp_ms;
  if (covers_log_records) history.epoch_starts_.push_back({id.epoch, Offset(0)});
  return history;
}

LeaderEpoch LogHistory::last_epoch() const {
  return epoch_starts_.empty() ? LeaderEpoch(0) : epoch_starts_.back().epoch;
}

result<void, std::string> LogHistory::append(const MetadataBatch& batch) {
  if (batch.next_offset() <= latest_snapshot_.end_offset) return {};
  if (batch.base_offset != end_)
    return fail(
        fmt::format("the metadata log has a batch at offset {} where {} was expected", batch.base_offset, end_));
  if (batch.epoch < last_epoch())
    return fail(fmt::format("the metadata log has epoch {} at offset {}, after epoch {}", batch.epoch,
                            batch.base_offset, last_epoch()));
  Quorum updated_quorum = quorum();
  bool has_change = false;
  for (const ControlRecord& record : batch.control) {
    if (const auto* version = std::get_if<protocol::KRaftVersionRecord>(&record)) {
      MOLDAU_CHECK(check_kraft_version("the metadata log", version->kraft_version));
      updated_quorum.kraft_version = version->kraft_version;
      updated_quorum.is_version_in_log = has_change = true;
    } else if (const auto* voters = std::get_if<protocol::VotersRecord>(&record)) {
      updated_quorum.voters = voters_of(*voters);
      updated_quorum.are_voters_in_log = has_change = true;
    }
  }
  if (has_change) changes_.push_back({batch.base_offset, std::move(updated_quorum)});
  if (epoch_starts_.empty() || batch.epoch > last_epoch()) epoch_starts_.push_back({batch.epoch, batch.base_offset});
  end_ = batch.next_offset();
  last_timestamp_ms_ = std::max(last_timestamp_ms_, batch.timestamp_ms);
  bytes_since_snapshot_ += batch.size_bytes;
  return {};
}

void LogHistory::truncate(Offset end) {
  MOLDAU_ASSERT(end >= latest_snapshot_.end_offset);
  if (end >= end_) return;
  end_ = end;
  while (!epoch_starts_.empty() && epoch_starts_.back().offset >= end) epoch_starts_.pop_back();
  while (changes_.size() > 1 && changes_.back().offset >= end) changes_.pop_back();
}

const LogHistory::Quorum& LogHistory::quorum_before(Offset end) const {
  const Quorum* found = &changes_.front().quorum;
  for (const Change& change : changes_)
    if (change.offset < end) found = &change.quorum;
  return *found;
}

bool LogHistory::may_be_voter(const ReplicaKey& replica, Offset committed) const {
  const auto contains_replica = [&replica](const Quorum& quorum) {
    return std::ranges::any_of(quorum.voters, [&replica](const Voter& voter) {
      return ReplicaKey{voter.id, voter.directory_id}.matches(replica);
    });
  };
  return contains_replica(quorum_before(committed)) || std::ranges::any_of(changes_, [&](const Change& change) {
           return change.offset >= committed && contains_replica(change.quorum);
         });
}

bool LogHistory::is_snapshot_due(Offset committed, int64_t now_ms) const {
  if (committed <= latest_snapshot_.end_offset) return false;
  if (bytes_since_snapshot_ >= policy_.max_bytes_between_snapshots) return true;
  return policy_.max_interval_ms > 0 && snapshot_time_ms_ && now_ms - *snapshot_time_ms_ >= policy_.max_interval_ms;
}

SnapshotId LogHistory::snapshot_id(Offset end) const {
  MOLDAU_ASSERT(end > Offset(0) && end <= end_);
  LeaderEpoch epoch{0};
  for (const EpochStart& start : epoch_starts_)
    if (start.offset < end) epoch = start.epoch;
  return {end, epoch};
}

Bytes LogHistory::encode_snapshot(SnapshotId id, std::vector<Bytes> records, int64_t last_timestamp_ms,
                                  int64_t now_ms) const {
  const Quorum& quorum = quorum_before(id.end_offset);
  Snapshot snapshot;
  snapshot.last_contained_log_timestamp_ms = last_timestamp_ms;
  snapshot.kraft_version = quorum.kraft_version;
  if (quorum.kraft_version >= 1) snapshot.voters = quorum.voters;
  snapshot.records = std::move(records);
  return write_snapshot(snapshot, id, now_ms);
}

void LogHistory::on_snapshot_written(SnapshotId id, int64_t now_ms) {
  MOLDAU_ASSERT(id.end_offset >= latest_snapshot_.end_offset);
  latest_snapshot_ = id;
  bytes_since_snapshot_ = 0;
  snapshot_time_ms_ = now_ms;
}

}  // namespace moldau::raft
