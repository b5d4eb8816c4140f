#include "console/api/history.h"

#include <algorithm>
#include <cmath>

#include "client/record_counts.h"
#include "protocol/topic_name.h"

namespace moldau::console {

using server::OffsetSample;

namespace {

constexpr int64_t offsets_per_interval = 20'000;
constexpr int64_t max_interval_ms = 60'000;

History::Latency latency_between(const OffsetSample::Latencies& before, const OffsetSample::Latencies& after) {
  uint64_t requests = 0;
  for (size_t i = 0; i < after.size(); ++i) requests += after[i] - before[i];
  if (requests == 0) return {};
  const auto percentile = [&](uint64_t percent) {
    size_t bucket = 0;
    for (uint64_t faster = after[0] - before[0]; faster * 100 < requests * percent;) {
      ++bucket;
      faster += after[bucket] - before[bucket];
    }
    return static_cast<float>(LatencyHistogram::upper_bound_us(static_cast<int>(bucket))) / 1000;
  };
  return {.median = percentile(50), .p99 = percentile(99)};
}

// The number of records by which the offsets have advanced. A partition's first commit and a rewind count as 0.
int64_t records_committed(const std::vector<OffsetSample::Commit>& before,
                          const std::vector<OffsetSample::Commit>& after, const History::Topic& topic) {
  int64_t records = 0;
  size_t i = 0;
  for (const OffsetSample::Commit& commit : after) {
    while (i < before.size() && before[i].partition < commit.partition) ++i;
    const auto index = static_cast<size_t>(commit.partition);
    if (i == before.size() || before[i].partition != commit.partition || index >= topic.partitions.size()) continue;
    // A client can commit any number, but cannot have consumed more records than there were.
    const int64_t end = topic.partitions[index].end;
    if (end < 0) continue;
    int64_t advance = std::clamp<int64_t>(commit.offset - before[i].offset, 0, end);
    const int64_t produced = topic.partitions[index].new_records;
    if (produced >= 0 && before[i].unread_records >= 0 && commit.unread_records >= 0)  // without markers and gaps
      advance = std::clamp<int64_t>(before[i].unread_records + produced - commit.unread_records, 0, advance);
    records += advance;
  }
  return records;
}

float lag_of_commits(const std::vector<OffsetSample::Commit>& commits, const History::Topic& topic) {
  int64_t records = 0;
  for (const OffsetSample::Commit& commit : commits) {
    const auto index = static_cast<size_t>(commit.partition);
    if (index >= topic.partitions.size()) continue;
    const auto [start, end, new_records] = topic.partitions[index];
    if (end < 0) return unknown_value;
    const int64_t unread =
        commit.unread_records >= 0 ? commit.unread_records : std::max<int64_t>(0, end - std::max(commit.offset, start));
    records += client::lag_of({.records = unread}, commit.share_lag).records;
  }
  return static_cast<float>(records);
}

}  // namespace

void History::record(OffsetSample sample, int64_t time_ms) {
  const float seconds = static_cast<float>(std::max<int64_t>(time_ms - sampled_ms_.value_or(0), 1)) / 1000;
  Totals totals{.time_ms = time_ms,
                .produce = latency_between(produce_, sample.produce),
                .fetch = latency_between(fetch_, sample.fetch),
                .is_complete = sample.is_complete};
  produce_ = sample.produce;
  fetch_ = sample.fetch;
  auto offsets = static_cast<int64_t>(sample.is_sparse ? sample.logs.size() : sample.image->partition_count);
  for (const OffsetSample::Reader& reader : sample.readers) offsets += std::ssize(reader.commits);
  interval_ms_ = std::min(max_interval_ms, min_interval_ms * (1 + (offsets - 1) / offsets_per_interval));
  is_sparse_ = sample.is_sparse;
  record_topics(sample, seconds, totals);
  record_readers(sample, seconds, totals);
  if (!std::exchange(sampled_ms_, time_ms)) return;
  totals_.push_back(totals);
  while (std::ssize(totals_) > history_points || totals_.front().time_ms < time_ms - window_ms) totals_.pop_front();
  if (!totals.is_complete) incomplete_until_ = next_point_;
  store_point();
}

void History::record_topics(const OffsetSample& sample, float seconds, Totals& totals) {
  std::unordered_map<const metadata::Topic*, std::vector<Topic::Range>> ranges;
  ranges.reserve(topics_.size());
  for (const OffsetSample::Log& log : sample.logs) {
    std::vector<Topic::Range>& partitions = ranges[log.topic];
    partitions.resize(log.topic->partitions.size());
    if (const auto index = static_cast<size_t>(log.partition); index < partitions.size())
      partitions[index] = {log.start_offset, log.high_watermark, log.new_records};
  }
  std::vector<const metadata::Topic*> sampled = sample.topics;
  if (!sample.is_sparse)
    for (const auto& [id, topic] : sample.image->topics_by_id) sampled.push_back(topic.get());
  for (auto& [name, topic] : topics_) topic.is_present = false;
  for (const metadata::Topic* described : sampled) {
    const std::string& name = described->name;
    Topic& topic = topics_[name];
    if (topic.id != described->id) topic = {.id = described->id};
    topic.is_present = true;
    std::vector<Topic::Range>& partitions = ranges[described];
    partitions.resize(described->partitions.size());
    int64_t records = 0;
    bool is_known = true;
    for (size_t i = 0; i < partitions.size(); ++i) {
      // A partition that was just created is empty, even if its leader has not opened it yet.
      const bool is_new = i >= topic.partitions.size();
      if (is_new && partitions[i].end < 0 && sample.is_complete && described->partitions[i].leader_epoch == 0)
        partitions[i] = {0, 0};
      const int64_t before = is_new ? (sample.is_sparse ? partitions[i].end : 0) : topic.partitions[i].end;
      if (before >= 0 && partitions[i].end >= 0)
        records += partitions[i].new_records >= 0 ? partitions[i].new_records
                                                  : std::max<int64_t>(0, partitions[i].end - before);
      else
        is_known = false;
    }
    topic.partitions = std::move(partitions);
    const float rate = static_cast<float>(records) / seconds;
    topic.produced.set(is_known ? rate : unknown_value);
    totals.is_complete &= is_known;
    if (!protocol::is_internal_topic(name)) totals.produced += rate;
  }
  if (topics_.size() == sampled.size()) return;
  for (auto& [name, topic] : topics_)
    if (!topic.is_present) topic.produced.set(sample.is_complete ? 0 : unknown_value);
  std::erase_if(topics_, [&sample](const auto& entry) {
    const Topic& topic = entry.second;
    return !topic.is_present && (!topic.produced.has_ring() || sample.image->find_topic(topic.id) == nullptr);
  });
}

void History::record_readers(OffsetSample& sample, float seconds, Totals& totals) {
  for (auto& [group, readers] : groups_)
    for (auto& [topic, reader] : readers) reader.is_present = false;
  for (OffsetSample::Reader& sampled : sample.readers) {
    const Topic* topic = find_topic(sampled.topic);
    if (topic == nullptr) continue;
    const auto [entry, is_new] = groups_[sampled.group].try_emplace(sampled.topic);
    Reader& reader = entry->second;
    if (is_new) reader = {.consumed = Series(incomplete_until_), .lag = Series(incomplete_until_)};
    if (std::exchange(reader.is_present, true)) continue;  // two brokers report a group while its coordinator moves
    const float rate = static_cast<float>(records_committed(reader.commits, sampled.commits, *topic)) / seconds;
    const float lag = lag_of_commits(sampled.commits, *topic);
    reader.consumed.set(!is_new && reader.commits.empty() ? unknown_value : rate);
    reader.lag.set(lag);
    reader.commits = std::move(sampled.commits);
    if (protocol::is_internal_topic(sampled.topic)) continue;
    totals.consumed += rate;
    if (!std::isnan(lag)) totals.lag += lag;
  }
  // A reader that is missing keeps its rings, because its coordinator may only be moving.
  for (auto group = groups_.begin(); group != groups_.end();) {
    for (auto entry = group->second.begin(); entry != group->second.end();) {
      Reader& reader = entry->second;
      if (!reader.is_present) {
        reader.commits = {};
        reader.consumed.set(totals.is_complete ? 0 : unknown_value);
        reader.lag.set(totals.is_complete ? 0 : unknown_value);
      }
      const bool is_needed = reader.is_present || reader.consumed.has_ring() || reader.lag.has_ring();
      entry = is_needed ? std::next(entry) : group->second.erase(entry);
    }
    group = group->second.empty() ? groups_.erase(group) : std::next(group);
  }
}

void History::store_point() {
  std::vector<Series*> produced;
  std::vector<Series*> consumed;
  std::vector<Series*> lag;
  for (auto& [name, topic] : topics_) produced.push_back(&topic.produced);
  for (auto& [group, readers] : groups_) {
    for (auto& [topic, reader] : readers) {
      consumed.push_back(&reader.consumed);
      lag.push_back(&reader.lag);
    }
  }
  for (std::vector<Series*>* kind : {&produced, &consumed, &lag})
    keep_largest(std::move(*kind), next_point_, max_series);
  ++next_point_;
}

const History::Topic* History::find_topic(const std::string& name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

const History::Readers* History::find_group(const std::string& id) const {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

}  // namespace moldau::console
