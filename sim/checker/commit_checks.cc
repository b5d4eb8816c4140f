#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

// Returns the anomaly in an OffsetFetch result, if any. The returned offset is valid if some commit of that offset may
// have succeeded, and no later commit had definitely superseded that commit at least `max_staleness_us` before the
// request was sent.
std::optional<Anomaly> check_fetched_offset(const CommittedOffset& observation,
                                            const std::vector<const Commit*>& commits, int64_t max_staleness_us,
                                            const Commit*& superseding_commit) {
  auto anomaly = Anomaly::phantom_commit;
  const auto was_superseded = [&](int64_t completed_us) {
    const auto found = std::ranges::find_if(commits, [&](const Commit* other) {
      return other->outcome == Outcome::ok && other->invoked_us > completed_us &&
             other->completed_us < observation.invoked_us - max_staleness_us;
    });
    if (found != commits.end()) superseding_commit = *found;
    return found != commits.end();
  };
  for (const Commit* commit : commits) {
    if (commit->offset != observation.offset || commit->invoked_us > observation.completed_us) continue;
    if (commit->outcome == Outcome::fail) {
      if (anomaly == Anomaly::phantom_commit) anomaly = Anomaly::aborted_commit_visible;
      continue;
    }
    anomaly = Anomaly::lost_commit;
    // A commit without a response may take effect at any later time.
    if (commit->outcome == Outcome::info || !was_superseded(commit->completed_us)) return std::nullopt;
  }
  if (observation.offset != -1) return anomaly;
  return was_superseded(-1) ? std::optional(Anomaly::lost_commit) : std::nullopt;
}

// Finds commits that succeeded although a newer generation had started. A generation has started once one of its
// commits succeeded or a member received an assignment in it. Commits in a generation for which no member received an
// assignment are ignored: if a full disk kept the coordinator from persisting that generation, a new coordinator reuses
// the generation id.
void check_generations(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                       Findings& findings) {
  const auto generation_was_assigned = [&](const Commit& commit) {
    return memberships.empty() || std::ranges::any_of(memberships, [&](const Membership* membership) {
             return membership->generation == commit.generation && membership->assigned_us <= commit.completed_us;
           });
  };
  const auto newer_generation_before = [&](const Commit& candidate) -> std::optional<int> {
    for (const Commit* newer : commits)
      if (newer->outcome == Outcome::ok && newer->generation > candidate.generation &&
          newer->completed_us < candidate.invoked_us && generation_was_assigned(*newer))
        return newer->generation;
    for (const Membership* newer : memberships)
      if (newer->generation > candidate.generation && newer->assigned_us < candidate.invoked_us)
        return newer->generation;
    return std::nullopt;
  };
  for (const Commit* candidate : commits) {
    if (candidate->outcome != Outcome::ok || candidate->generation < 0) continue;
    findings.look_for(Anomaly::stale_commit);
    if (const auto newer = newer_generation_before(*candidate))
      findings.add(Anomaly::stale_commit,
                   "group {} accepted offset {} of {} from generation {} at {} us, after generation {} had started",
                   candidate->group, candidate->offset, candidate->partition, candidate->generation,
                   candidate->completed_us, *newer);
  }
}

// Finds commits that succeeded although the partition had already been reassigned to another member.
void check_owners(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                  int64_t max_staleness_us, Findings& findings) {
  for (const Commit* candidate : commits) {
    if (candidate->outcome != Outcome::ok || candidate->member.empty()) continue;
    for (const Membership* other : memberships)
      if (other->identity != candidate->member && other->partitions.contains(candidate->partition) &&
          other->requested_us > candidate->assigned_us && other->assigned_us < candidate->invoked_us - max_staleness_us)
        findings.add(Anomaly::stale_commit,
                     "group {} accepted offset {} of {} from {} at {} us, after {} was assigned the partition at {} us",
                     candidate->group, candidate->offset, candidate->partition, candidate->member,
                     candidate->completed_us, other->identity, other->assigned_us);
  }
}

}  // namespace

void check_commits(const History& history, Findings& findings) {
  std::map<std::string, std::vector<const Membership*>> memberships;
  for (const Membership& membership : history.memberships) memberships[membership.group].push_back(&membership);
  std::map<std::pair<std::string, Partition>, std::vector<const Commit*>> groups;
  for (const Commit& commit : history.commits) {
    groups[{commit.group, commit.partition}].push_back(&commit);
    findings.look_for(Anomaly::commit_ahead_of_processing);
    if (commit.outcome == Outcome::fail) findings.look_for(Anomaly::aborted_commit_visible);
    if (commit.offset > commit.processed_offset)
      findings.add(Anomaly::commit_ahead_of_processing, "group {} committed {} offset {}, processed up to {}",
                   commit.group, commit.partition, commit.offset, commit.processed_offset);
  }
  for (const auto& [key, commits] : groups) {
    check_owners(commits, memberships[key.first], history.max_staleness_us, findings);
    if (!history.groups_with_member_epochs.contains(key.first))
      check_generations(commits, memberships[key.first], findings);
  }
  static const std::vector<const Commit*> no_commits;
  for (const CommittedOffset& observation : history.fetched_offsets) {
    const auto group = groups.find({observation.group, observation.partition});
    const Commit* superseding_commit = nullptr;
    findings.look_for(Anomaly::lost_commit, Anomaly::phantom_commit);
    if (const auto anomaly = check_fetched_offset(observation, group == groups.end() ? no_commits : group->second,
                                                  history.max_staleness_us, superseding_commit))
      findings.add(*anomaly, "group {}: the coordinator returned offset {} of {} at {} us{}", observation.group,
                   observation.offset, observation.partition, observation.completed_us,
                   superseding_commit == nullptr
                       ? ""
                       : fmt::format(", after a commit of {} at {} us", superseding_commit->offset,
                                     superseding_commit->completed_us));
  }
}

}  // namespace moldau::sim
