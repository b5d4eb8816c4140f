// Detects tiered partitions whose segments do not reach remote storage. Local retention deletes only uploaded segments,
// so the disks fill up.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/upload_backlog.h"

namespace moldau::doctor {

namespace {

constexpr int64_t critical_time_to_full_ms = 4 * 3'600'000;
constexpr int64_t min_failed_attempts = 3;  // a leader change also causes a second attempt

enum class UploadState : uint8_t {
  failing,
  stopped,
  uncertain,
  in_transaction,
  falling_behind,
  catching_up,
  not_started
};

struct OverdueUpload {
  client::TopicPartition partition;
  const PartitionSnapshot* snapshot = nullptr;
  int32_t leader = -1;
  UploadState state = UploadState::stopped;
  int64_t overdue_ms = 0;
};

double written_bytes_per_s(const ClusterSnapshot& snapshot, const PartitionSnapshot& partition) {
  return static_cast<double>(partition.recent_records()) * static_cast<double>(partition.bytes_per_record(0)) * 1000 /
         static_cast<double>(snapshot.window_ms);
}

// Whether an upload that began in the lookback window has succeeded.
bool has_recent_upload(const TierSnapshot& tiers) {
  return std::ranges::any_of(tiers.attempts,
                             [&](const UploadAttempt& attempt) { return attempt.base_offset < tiers.uploaded_end; });
}

bool are_uploads_failing(const TierSnapshot& tiers) {
  std::map<int64_t, int64_t> attempts;  // since the last success, by base offset
  for (const UploadAttempt& attempt : tiers.attempts)
    if (attempt.base_offset < tiers.uploaded_end)
      attempts.clear();
    else
      ++attempts[attempt.base_offset];
  return std::ranges::any_of(attempts, [](const auto& entry) { return entry.second >= min_failed_attempts; });
}

// The state of a partition with an overdue segment.
UploadState upload_state(const ClusterSnapshot& snapshot, const TierSettings& settings,
                         const PartitionSnapshot& partition) {
  const TierSnapshot& tiers = partition.tiers;
  const auto marker = find_upload_marker(settings, partition);
  if (partition.last_stable >= 0 && partition.last_stable < (marker ? marker->offset : partition.window_start_offset))
    return UploadState::in_transaction;
  if (tiers.attempts.empty()) {
    if (!tiers.has_uploads) return UploadState::not_started;
    // Only the size of the backlog proves that a segment is closed. Its records may have been old when they arrived.
    return marker ? UploadState::stopped : UploadState::uncertain;
  }
  const UploadAttempt& first = tiers.attempts.front();
  const int64_t measured_ms = snapshot.now_ms - first.time_ms;
  if (measured_ms < snapshot.window_ms / 2) return UploadState::catching_up;
  if (!has_recent_upload(tiers)) return UploadState::stopped;
  const double written_records = static_cast<double>(partition.recent_records()) * static_cast<double>(measured_ms) /
                                 static_cast<double>(snapshot.window_ms);
  return static_cast<double>(tiers.uploaded_end - first.base_offset) < written_records ? UploadState::falling_behind
                                                                                       : UploadState::catching_up;
}

std::vector<OverdueUpload> find_overdue_uploads(const ClusterSnapshot& snapshot) {
  std::vector<OverdueUpload> found;
  for (const auto& [name, topic] : snapshot.topics) {
    const TierSettings settings = tier_settings(topic.settings);
    for (size_t index = 0; settings.uploads && index < topic.partitions.size(); ++index) {
      const PartitionSnapshot& partition = topic.partitions[index];
      if (partition.tiers.uploaded_end < 0 || partition.tiers.uploaded_end >= partition.end) continue;
      const int64_t overdue_ms = snapshot.now_ms - upload_due_ms(settings, partition).value_or(snapshot.now_ms);
      const bool is_failing = are_uploads_failing(partition.tiers);
      if (is_failing || overdue_ms > snapshot.window_ms)
        found.push_back({.partition = {name, static_cast<int32_t>(index)},
                         .snapshot = &partition,
                         .leader = topic.metadata.partitions[index].leader_id,
                         .state = is_failing ? UploadState::failing : upload_state(snapshot, settings, partition),
                         .overdue_ms = overdue_ms});
    }
  }
  // A leader that is working off the backlog of other partitions may not have reached this one yet.
  std::set<int32_t> busy_leaders;
  for (const OverdueUpload& upload : found)
    if (upload.state != UploadState::in_transaction && has_recent_upload(upload.snapshot->tiers))
      busy_leaders.insert(upload.leader);
  for (OverdueUpload& upload : found)
    if (upload.state == UploadState::stopped && busy_leaders.contains(upload.leader))
      upload.state = UploadState::catching_up;
  return found;
}

struct FullDisk {
  const TieredDisk* disk = nullptr;
  int64_t remaining_ms = INT64_MAX;
};

// For each topic, the first of its disks that the partitions without uploads will fill.
std::map<std::string, FullDisk> predict_full_disks(const ClusterSnapshot& snapshot,
                                                   const std::vector<OverdueUpload>& uploads) {
  std::map<client::TopicPartition, double> growth_bytes_per_s;
  for (const OverdueUpload& upload : uploads)
    if (upload.state != UploadState::catching_up && upload.state != UploadState::falling_behind)
      growth_bytes_per_s[upload.partition] = written_bytes_per_s(snapshot, *upload.snapshot);
  std::map<std::string, FullDisk> by_topic;
  for (const TieredDisk& disk : snapshot.tiered_disks) {
    double bytes_per_s = 0;
    std::set<std::string> topics;
    for (const client::TopicPartition& replica : disk.replicas)
      if (const auto growth = growth_bytes_per_s.find(replica); growth != growth_bytes_per_s.end()) {
        bytes_per_s += growth->second;
        topics.insert(replica.topic);
      }
    if (bytes_per_s < 1 || disk.usable_bytes < 0) continue;
    const auto remaining_ms =
        static_cast<int64_t>(std::min(static_cast<double>(disk.usable_bytes) * 1000 / bytes_per_s, 1e15));
    for (const std::string& topic : topics)
      if (remaining_ms < by_topic[topic].remaining_ms) by_topic[topic] = {&disk, remaining_ms};
  }
  return by_topic;
}

Finding explain_uploads(UploadState state, const std::string& topic, const std::vector<OverdueUpload>& uploads) {
  std::set<std::string> leaders;
  for (const OverdueUpload& upload : uploads) leaders.insert(std::to_string(upload.leader));
  const std::string see_leaders =
      fmt::format("/health and the log of broker{} {} give the reason", leaders.size() > 1 ? "s" : "",
                  format_list({leaders.begin(), leaders.end()}));
  const std::string check_store =
      "Check that the store is reachable and has space, that the credentials are valid, and that no other cluster owns "
      "it. Uploads resume without a restart";
  const std::string check_rate =
      "Check remote.log.manager.copy.max.bytes.per.second, and the bandwidth between the brokers and the store";
  switch (state) {
    case UploadState::failing:
      return {.summary = fmt::format("Uploads of topic {} keep failing", topic),
              .remedies = {see_leaders, check_store}};
    case UploadState::stopped:
      return {.summary = fmt::format("Uploads of topic {} have stopped", topic),
              .remedies = {see_leaders, check_store}};
    case UploadState::uncertain:
      return {.severity = Severity::notice,
              .summary = fmt::format("Topic {} has old records that are not uploaded", topic),
              .remedies = {"This is normal if they were written with old timestamps. Otherwise, " + see_leaders,
                           check_store}};
    case UploadState::in_transaction:
      return {
          .summary = fmt::format("An open transaction holds back the uploads of topic {}", topic),
          .evidence = {fmt::format("In {}, it began at offset {}; only segments below that are uploaded",
                                   format_partition(uploads.front().partition), uploads.front().snapshot->last_stable)},
          .remedies = {"Find its producer: moldau transaction list",
                       "If no coordinator knows it: moldau transaction find-hanging"}};
    case UploadState::falling_behind:
      return {.summary = fmt::format("Topic {} is written faster than it is uploaded", topic),
              .remedies = {check_rate}};
    case UploadState::catching_up:
      return {.severity = Severity::notice,
              .summary = fmt::format("Uploads of topic {} are behind, and catching up", topic),
              .remedies = {"Wait: this is normal after tiering was enabled, or after an outage of the store"}};
    case UploadState::not_started:
      return {.severity = Severity::notice,
              .summary = fmt::format("Topic {} is tiered, but has partitions without any upload", topic),
              .remedies = {"This is normal for a minute after tiering was enabled. Otherwise, " + see_leaders,
                           check_store}};
  }
  MOLDAU_UNREACHABLE("unknown upload state");
}

}  // namespace

Findings find_stalled_uploads(const ClusterSnapshot& snapshot) {
  const std::vector<OverdueUpload> overdue = find_overdue_uploads(snapshot);
  const std::map<std::string, FullDisk> full_disks = predict_full_disks(snapshot, overdue);
  std::map<std::pair<std::string, UploadState>, std::vector<OverdueUpload>> grouped;
  for (const OverdueUpload& upload : overdue) grouped[{upload.partition.topic, upload.state}].push_back(upload);
  Findings findings;
  for (const auto& [key, uploads] : grouped) {
    const auto& [topic, state] = key;
    Finding& finding = findings.emplace_back(explain_uploads(state, topic, uploads));
    finding.pitfall = "stalled uploads";
    finding.subject = {.topic = topic, .partition = uploads.size() == 1 ? uploads.front().partition.partition : -1};
    std::vector<std::string> names;
    int64_t bytes = 0;
    int64_t overdue_ms = 0;
    for (const OverdueUpload& upload : uploads) {
      names.push_back(format_partition(upload.partition));
      bytes += unuploaded_bytes(*upload.snapshot);
      overdue_ms = std::max(overdue_ms, upload.overdue_ms);
    }
    finding.evidence.push_back(fmt::format("About {} in {} are not uploaded, and must stay on the brokers' disks",
                                           format_size(static_cast<uint64_t>(bytes)), format_list(names)));
    if (overdue_ms > 0)
      finding.evidence.push_back(fmt::format("By the records' timestamps, a segment has been due for at least {}",
                                             format_duration(overdue_ms)));
    if (state == UploadState::stopped && !snapshot.has_upload_history) {
      finding.severity = Severity::notice;
      finding.summary = fmt::format("Uploads of topic {} are behind, and may have stopped", topic);
      finding.evidence.emplace_back("Their progress is unknown, because __remote_log_metadata could not be read");
    }
    const auto full = full_disks.find(topic);
    if (full == full_disks.end() || state == UploadState::uncertain || state == UploadState::catching_up ||
        state == UploadState::falling_behind)
      continue;
    const auto& [disk, remaining_ms] = full->second;
    finding.evidence.push_back(fmt::format("Without uploads, {} on broker {} ({} free) is full in about {}", disk->path,
                                           disk->broker, format_size(static_cast<uint64_t>(disk->usable_bytes)),
                                           format_duration(remaining_ms)));
    if (remaining_ms < critical_time_to_full_ms)
      finding.severity = finding.severity == Severity::notice ? Severity::warning : Severity::critical;
  }
  return findings;
}

}  // namespace moldau::doctor
