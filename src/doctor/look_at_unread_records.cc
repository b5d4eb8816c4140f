#include <algorithm>
#include <utility>

#include "base/readable.h"
#include "doctor/looks.h"

namespace moldau::doctor {

namespace {

constexpr size_t places_max = 500;
constexpr int rounds_max = 20;  // rounds of fetch requests

// A consumer position, which several groups often share.
struct Place {
  TopicPartition partition;
  int64_t offset = 0;
  friend auto operator<=>(const Place&, const Place&) = default;
};
struct Waiting {
  Place place;
  int64_t records = 0;
  std::vector<ReadPosition*> positions;
};

// Returns the positions at which a group may be stalled or lagging, largest lag first.
std::vector<Waiting> places_of_interest(Examination& examination) {
  Facts& facts = examination.facts;
  std::map<Place, Waiting> found;
  for (auto& [id, group] : facts.groups)
    for (auto& [partition, position] : group.positions) {
      const PartitionFacts* known = facts.find(partition);
      if (known == nullptr || known->end < 0 || examination.is_silent(partition)) continue;
      const Place place{partition, std::max(position.committed, known->start)};
      const bool stands = position.committed == position.committed_before;
      if (place.offset >= known->end || (!stands && position.committed >= known->recent_start)) continue;
      Waiting& waiting = found[place];
      waiting.place = place;
      waiting.records = known->end - place.offset;
      waiting.positions.push_back(&position);
    }
  std::vector<Waiting> places;
  for (auto& [place, waiting] : found) places.push_back(std::move(waiting));
  std::ranges::sort(places, std::greater<>{}, &Waiting::records);
  if (places.size() > places_max) {
    examination.miss("too many lagging groups; only those with the largest lag were examined",
                     counted(places.size() - places_max, "position"));
    places.resize(places_max);
  }
  return places;
}

UnreadRecord described(const client::FetchedRecord& record) {
  return {.offset = record.offset,
          .timestamp_ms = record.timestamp_ms,
          .size_bytes = size_of(record),
          .key = record.key,
          .value_start = record.value.value_or(Bytes{})};
}

// Fetches the first record at or after each position, with at most one position per partition.
task<void> read_first_records(Examination& examination, std::map<TopicPartition, Waiting> wanted) {
  client::Fetcher fetcher(examination.cluster, client::for_preview({.isolation = client::Isolation::read_committed,
                                                                    .partition_max_bytes = 64 << 10,
                                                                    .first_record_only = true},
                                                                   shown_value_bytes));
  for (const auto& [partition, waiting] : wanted) fetcher.assign(partition, waiting.place.offset);
  for (int round = 0; round < rounds_max && !fetcher.positions().empty();
       round += fetcher.has_buffered_records() ? 0 : 1) {
    const auto fetched = co_await fetcher.poll(100);
    if (!fetched) co_return;
    for (const client::FetchedPartition& one : *fetched) {
      if (!one.records.empty())
        for (ReadPosition* position : wanted[one.partition].positions) position->next = described(one.records.front());
      const int64_t end = std::min(one.last_stable_offset, examination.facts.find(one.partition)->end);
      if (!one.records.empty() || one.error || one.next_offset >= end) fetcher.unassign(one.partition);
    }
  }
}

}  // namespace

task<void> look_at_unread_records(Examination& examination) {
  std::vector<Waiting> open = places_of_interest(examination);
  while (!open.empty()) {  // one iteration, unless groups are at different offsets of a partition
    std::map<TopicPartition, Waiting> wanted;
    std::erase_if(open, [&](const Waiting& one) { return wanted.emplace(one.place.partition, one).second; });
    co_await read_first_records(examination, std::move(wanted));
  }
}

}  // namespace moldau::doctor
