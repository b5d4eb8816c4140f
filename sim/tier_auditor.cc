#include "tier_auditor.h"

#include <ranges>

#include "base/crc32c.h"
#include "local_segments.h"
#include "objects/simulated_store_for_test.h"
#include "protocol/record_batch.h"

namespace moldau::sim {

static constexpr int64_t audit_interval_us = 500'000;

// The partition of `TOPIC-TOPICID/PARTITION/FILE`; empty unless that is a segment of the main topic.
static Partition partition_of_segment(const std::string& key) {
  if (!key.starts_with(fmt::format("{}-", topic_name)) || !key.ends_with(".log")) return "";
  return partition_name(std::stoi(key.substr(key.find('/') + 1)));
}

TierAuditor::TierAuditor(Workload& workload, const Server* faulty_node)
    : workload_(workload), faulty_node_(faulty_node) {
  for (int i = 0; i < workload.partitions; ++i) logs_[partition_name(i)];
  workload.bucket->on_request = [this](objects::RequestKind kind, const std::string& key) {
    const bool overwrites = kind == objects::RequestKind::put && workload_.bucket->objects.contains(key);
    if (overwrites || (kind == objects::RequestKind::remove && key.ends_with(".indexes"))) audit();
    return std::optional<objects::Error>();
  };
  audit_periodically();
}

void TierAuditor::audit_periodically() {
  audit();
  workload_.world.after(audit_interval_us, [this] { audit_periodically(); });
}

void TierAuditor::report(std::string violation) {
  if (workload_.has_lost_tails) return;  // acknowledged records are gone by design, and their offsets are used again
  if (!std::exchange(has_reported_, true))
    workload_.violations.push_back(fmt::format("at {} us, {}", workload_.world.now_us(), violation));
}

void TierAuditor::read_values(const Partition& partition, ByteView segment, Contents& contents) {
  Log& log = logs_.at(partition);
  log.max_segment_bytes = std::max(log.max_segment_bytes, segment.size());
  contents.values.clear();
  protocol::BatchCursor cursor(segment);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    if ((*batch)->magic != 2 || !protocol::is_batch_crc_valid((*batch)->bytes)) continue;
    size_t& batch_bytes = log.batch_bytes[(*batch)->base_offset.value()];
    batch_bytes = std::max(batch_bytes, (*batch)->bytes.size());
    protocol::RecordIterator records((*batch)->bytes);
    if (records.header().is_control()) continue;
    for (auto record = records.next(); record && *record != nullptr; record = records.next())
      contents.values.push_back(load_be<Value>((*record)->value->data()));
  }
}

void TierAuditor::mark(const Contents& contents, Place place) {
  for (const Value value : contents.values) places_.at(value) |= place;
}

void TierAuditor::scan_store() {
  const auto& objects = workload_.bucket->objects;
  for (const auto& [key, object] : objects) {
    const Partition partition = partition_of_segment(key);
    const auto [known, is_new] = objects_.try_emplace(key);
    Contents& contents = known->second;
    if (is_new || contents.modified_ms != object.modified_ms || contents.size_bytes != object.bytes.size()) {
      const uint32_t crc = crc32c(object.bytes);
      if (!is_new && crc != contents.crc) report(fmt::format("the object {} was written with other contents", key));
      contents.size_bytes = object.bytes.size();
      contents.modified_ms = object.modified_ms;
      contents.crc = crc;
      if (is_new && !partition.empty()) read_values(partition, object.bytes, contents);
    }
    if (partition.empty()) continue;
    const std::string stem = key.substr(0, key.rfind('.'));
    if (objects.contains(stem + ".indexes") && objects.contains(stem + ".rsm-manifest")) mark(contents, in_store);
  }
}

void TierAuditor::scan_disks(const Partition& partition) {
  Log& log = logs_.at(partition);
  log.local_start = 0;
  for (const Server* broker : workload_.brokers)
    for (const std::vector<SegmentFile>& segments : local_segments(*broker, partition)) {
      if (broker != faulty_node_) log.local_start = std::max(log.local_start, segments.front().base_offset);
      for (const auto& [base_offset, file] : segments) {
        Contents& contents = files_[file];
        if (contents.modified_ms != file->modified_ms || contents.size_bytes != file->cached.size())
          read_values(partition, file->cached, contents);
        contents.size_bytes = file->cached.size();
        contents.modified_ms = file->modified_ms;
        mark(contents, on_disk);
      }
    }
}

// A leader can only estimate the size of a remote segment that overlaps another segment, so this allows an error of one
// segment.
int64_t TierAuditor::first_offset_within_size(const Log& log) const {
  if (workload_.history.retention_bytes < 0) return 0;
  size_t bytes = workload_.is_cluster() || workload_.moves > 0 ? log.max_segment_bytes : 0;
  for (const auto& [base_offset, batch_bytes] : log.batch_bytes | std::views::reverse)
    if (bytes += batch_bytes; std::cmp_greater_equal(bytes, workload_.history.retention_bytes)) return base_offset;
  return 0;
}

void TierAuditor::check(const SentRecord& record) {
  const auto found = logs_.find(record.partition);
  if (found == logs_.end()) return;
  const Log& log = found->second;
  const int64_t offset = *record.offset;
  const uint8_t places = places_.at(record.value);
  const char* problem = places == 0                                     ? "is in neither tier"
                        : offset < log.local_start && places == on_disk ? "has left a disk, but is not in the store"
                        : offset < log.observed_start                   ? "is out of range for consumers"
                                                                        : nullptr;
  if (problem == nullptr || offset < log.first_offset_within_size) return;
  const History& history = workload_.history;
  const int64_t now_ms = workload_.wall_clock_origin_ms + workload_.world.now_us() / 1000;
  if (history.retention_ms >= 0 && record.timestamp_ms + history.retention_ms < now_ms) return;
  const auto deleted = history.deleted_before.find(record.partition);
  if (deleted != history.deleted_before.end() && offset < deleted->second) return;
  report(
      fmt::format("the acknowledged value {} at offset {} of {} {}", record.value, offset, record.partition, problem));
}

void TierAuditor::audit() {
  const auto may_have_to_replay = [](const Server* broker) {
    return broker->metadata() == nullptr && std::ranges::any_of(log_directories, [&](const char* directory) {
             runtime::simulated::InodePtr journal;
             return broker->machine.disk.find(fmt::format("{}/moldau.journal", directory), journal) == 0;
           });
  };
  if (has_reported_ || std::ranges::any_of(workload_.brokers, may_have_to_replay)) return;
  const History& history = workload_.history;
  places_.assign(workload_.next_value, 0);
  scan_store();
  for (auto& [partition, log] : logs_) {
    scan_disks(partition);
    log.first_offset_within_size = first_offset_within_size(log);
  }
  for (; log_starts_seen_ < history.log_starts.size(); ++log_starts_seen_) {
    const LogStart& seen = history.log_starts[log_starts_seen_];
    int64_t& highest = logs_.at(seen.partition).observed_start;
    highest = std::max(highest, seen.offset);
  }
  for (const Operation& operation : history.operations)
    for (const SentRecord& sent : operation.sent)
      if (operation.outcome == Outcome::ok && sent.offset) check(sent);
}

}  // namespace moldau::sim
