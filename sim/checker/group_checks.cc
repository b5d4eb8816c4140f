// Checks that each partition has one owner in a group, and that the group skips no record.
#include <algorithm>
#include <iterator>
#include <optional>

#include "checker/observed_log.h"

namespace moldau::sim {

// Every record below a group's committed offset must have been read by one of its consumers before the commit.
void check_coverage(const History& history, Findings& findings) {
  // (group, partition) -> offset -> time of the first read
  std::map<std::pair<std::string, Partition>, std::map<int64_t, int64_t>> read_us;
  for (const Operation& operation : history.operations) {
    if (operation.group.empty()) continue;
    for (const ConsumedRecord& read : operation.read) {
      const auto [first, is_new] =
          read_us[{operation.group, read.partition}].try_emplace(read.offset, operation.completed_us);
      if (!is_new) first->second = std::min(first->second, operation.completed_us);
    }
  }
  std::map<Partition, int64_t> max_log_start_offsets;
  for (const LogStart& observation : history.log_starts) {
    int64_t& log_start = max_log_start_offsets[observation.partition];
    log_start = std::max(log_start, observation.offset);
  }
  for (const History::FinalRead& log : history.final_reads) {
    std::map<std::string, std::vector<const CommittedOffset*>> by_group;
    for (const CommittedOffset& observation : history.fetched_offsets)
      if (observation.partition == log.partition && observation.offset > 0)
        by_group[observation.group].push_back(&observation);
    for (auto& [group, observations] : by_group) {
      const std::map<int64_t, int64_t>& read = read_us[{group, log.partition}];
      std::ranges::sort(observations, {}, &CommittedOffset::offset);
      auto record =
          std::ranges::lower_bound(log.read, max_log_start_offsets[log.partition], {}, &ConsumedRecord::offset);
      // Among offsets below the committed offset, one that was never read, or else the last to be read.
      int64_t suspect_offset = -1;
      int64_t last_read_us = -1;  // when that offset was read; INT64_MAX if never
      for (const CommittedOffset* observation : observations) {
        for (; record != log.read.end() && record->offset < observation->offset; ++record) {
          const auto found = read.find(record->offset);
          const int64_t at_us = found == read.end() ? INT64_MAX : found->second;
          if (at_us > last_read_us) {
            last_read_us = at_us;
            suspect_offset = record->offset;
          }
        }
        if (suspect_offset >= 0) findings.look_for(Anomaly::commit_past_unread_record);
        if (last_read_us > observation->completed_us)
          findings.add(Anomaly::commit_past_unread_record,
                       "group {} was at offset {} of {} at {} us, but none of its consumers had read offset {}", group,
                       observation->offset, log.partition, observation->completed_us, suspect_offset);
      }
    }
  }
}

namespace {

std::optional<Partition> find_shared_partition(const Membership& member, const Membership& other) {
  std::vector<Partition> shared;
  std::ranges::set_intersection(member.partitions, other.partitions, std::back_inserter(shared));
  return shared.empty() ? std::nullopt : std::optional(shared.front());
}

// Whether `other` received its assignment while `member` still owned its partitions.
bool overlaps(const Membership& member, const Membership& other, int64_t max_staleness_us) {
  return other.requested_us > member.assigned_us && other.assigned_us < member.held_until_us - max_staleness_us;
}

}  // namespace

void check_memberships(const History& history, Findings& findings) {
  std::map<std::string, std::vector<const Membership*>> groups;
  for (const Membership& member : history.memberships) groups[member.group].push_back(&member);
  for (const auto& [group, members] : groups) {
    const bool has_generations = !history.groups_with_member_epochs.contains(group);
    for (size_t i = 0; i < members.size(); ++i) {
      for (size_t j = 0; j < i; ++j) {
        const Membership& member = *members[j];
        const Membership& other = *members[i];
        if (member.identity == other.identity) continue;
        const bool is_concurrent = (has_generations && member.generation == other.generation) ||
                                   overlaps(member, other, history.max_staleness_us) ||
                                   overlaps(other, member, history.max_staleness_us);
        if (!is_concurrent) continue;
        findings.look_for(Anomaly::owned_twice);
        if (const auto shared = find_shared_partition(member, other))
          findings.add(Anomaly::owned_twice, "group {}: {} is assigned to both {} (generation {}) and {} ({})", group,
                       *shared, member.identity, member.generation, other.identity, other.generation);
      }
    }
  }
}

}  // namespace moldau::sim
