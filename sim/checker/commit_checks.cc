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
                                            const std::vector<const Commit*>& commits, int64_t stale_us,
                                            const Commit*& replacement) {
  auto anomaly = Anomaly::committed_phantom;
  const auto replaced = [&](int64_t completed_us) {
    const auto found = std::ranges::find_if(commits, [&](const Commit* other) {
      return other->outcome == Outcome::ok && other->invoked_us > completed_us &&
             other->completed_us < observation.invoked_us - stale_us;
    });
    if (found != commits.end()) replacement = *found;
    return found != commits.end();
  };
  for (const Commit* commit : commits) {
    if (commit->offset != observation.offset || commit->invoked_us > observation.completed_us) continue;
    if (commit->outcome == Outcome::fail) {
      if (anomaly == Anomaly::committed_phantom) anomaly = Anomaly::committed_aborted;
      continue;
    }
    anomaly = Anomaly::committed_lost;
    // A commit without a response may take effect at any later time.
    if (commit->outcome == Outcome::info || !replaced(commit->completed_us)) return std::nullopt;
  }
  if (observation.offset != -1) return anomaly;
  return replaced(-1) ? std::optional(Anomaly::committed_lost) : std::nullopt;
}

// Finds commits that succeeded although a newer generation had started. A generation has started once one of its
// commits succeeded or a member received an assignment in it. Commits in a generation for which no member received an
// assignment are ignored: if a full disk kept the coordinator from persisting that generation, a new coordinator reuses
// the generation id.
void check_generations(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                       Findings& findings) {
  const auto was_learned = [&](const Commit& commit) {
    return memberships.empty() || std::ranges::any_of(memberships, [&](const Membership* membership) {
             return membership->generation == commit.generation && membership->assigned_us <= commit.completed_us;
           });
  };
  const auto began_before = [&](const Commit& late) -> std::optional<int> {
    for (const Commit* newer : commits)
      if (newer->outcome == Outcome::ok && newer->generation > late.generation &&
          newer->completed_us < late.invoked_us && was_learned(*newer))
        return newer->generation;
    for (const Membership* newer : memberships)
      if (newer->generation > late.generation && newer->assigned_us < late.invoked_us) return newer->generation;
    return std::nullopt;
  };
  for (const Commit* late : commits) {
    if (late->outcome != Outcome::ok || late->generation < 0) continue;
    if (const auto newer = began_before(*late))
      findings.add(Anomaly::stale_commit,
                   "group {} accepted offset {} of {} from generation {} at {} us, after generation {} had started",
                   late->group, late->offset, late->partition, late->generation, late->completed_us, *newer);
  }
}

// Finds commits that succeeded although the partition had already been reassigned to another member.
void check_owners(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                  int64_t stale_us, Findings& findings) {
  for (const Commit* late : commits) {
    if (late->outcome != Outcome::ok || late->member.empty()) continue;
    for (const Membership* other : memberships)
      if (other->identity != late->member && other->partitions.contains(late->partition) &&
          other->requested_us > late->assigned_us && other->assigned_us < late->invoked_us - stale_us)
        findings.add(Anomaly::stale_commit,
                     "group {} accepted offset {} of {} from {} at {} us, after {} was assigned the partition at {} us",
                     late->group, late->offset, late->partition, late->member, late->completed_us, other->identity,
                     other->assigned_us);
  }
}

}  // namespace

void check_commits(const History& history, Findings& findings) {
  std::map<std::string, std::vector<const Membership*>> memberships;
  for (const Membership& membership : history.memberships) memberships[membership.group].push_back(&membership);
  std::map<std::pair<std::string, Partition>, std::vector<const Commit*>> groups;
  for (const Commit& commit : history.commits) {
    groups[{commit.group, commit.partition}].push_back(&commit);
    if (commit.offset > commit.processed)
      findings.add(Anomaly::commit_ahead_of_processing, "group {} committed {} offset {}, processed up to {}",
                   commit.group, commit.partition, commit.offset, commit.processed);
  }
  for (const auto& [key, commits] : groups) {
    check_owners(commits, memberships[key.first], history.stale_us, findings);
    if (!history.groups_with_epochs.contains(key.first)) check_generations(commits, memberships[key.first], findings);
  }
  static const std::vector<const Commit*> none;
  for (const CommittedOffset& observation : history.committed) {
    const auto group = groups.find({observation.group, observation.partition});
    const Commit* replacement = nullptr;
    if (const auto anomaly = check_fetched_offset(observation, group == groups.end() ? none : group->second,
                                                  history.stale_us, replacement))
      findings.add(*anomaly, "group {}: the coordinator returned offset {} of {} at {} us{}", observation.group,
                   observation.offset, observation.partition, observation.completed_us,
                   replacement == nullptr ? ""
                                          : fmt::format(", after a commit of {} at {} us", replacement->offset,
                                                        replacement->completed_us));
  }
}

}  // namespace moldau::sim
