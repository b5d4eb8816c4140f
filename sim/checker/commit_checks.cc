#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

// Returns the anomaly in a fetched offset, if any. The offset is valid if some commit of it may have succeeded, and no
// later commit had definitely replaced it `stale_us` before the request was sent.
std::optional<Anomaly> judge(const CommittedOffset& told, const std::vector<const Commit*>& commits, int64_t stale_us,
                             const Commit*& instead) {
  auto wrong = Anomaly::committed_invented;
  const auto replaced = [&](int64_t completed_us) {
    const auto found = std::ranges::find_if(commits, [&](const Commit* other) {
      return other->outcome == Outcome::ok && other->invoked_us > completed_us &&
             other->completed_us < told.invoked_us - stale_us;
    });
    if (found != commits.end()) instead = *found;
    return found != commits.end();
  };
  for (const Commit* commit : commits) {
    if (commit->offset != told.offset || commit->invoked_us > told.completed_us) continue;
    if (commit->outcome == Outcome::fail) {
      if (wrong == Anomaly::committed_invented) wrong = Anomaly::committed_aborted;
      continue;
    }
    wrong = Anomaly::committed_lost;
    // A commit without a response may take effect at any later time.
    if (commit->outcome == Outcome::info || !replaced(commit->completed_us)) return std::nullopt;
  }
  if (told.offset != -1) return wrong;
  return replaced(-1) ? std::optional(Anomaly::committed_lost) : std::nullopt;
}

// Finds commits that succeeded although a newer generation had started. A generation has started once one of its
// commits succeeded or a member received its assignment. Commits of a generation that no member learned of prove
// nothing: if a full disk kept the coordinator from storing the generation, a new coordinator reuses its number.
void check_generations(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                       Findings& findings) {
  const auto was_learned = [&](const Commit& by) {
    return memberships.empty() || std::ranges::any_of(memberships, [&](const Membership* one) {
             return one->generation == by.generation && one->learned_us <= by.completed_us;
           });
  };
  const auto began_before = [&](const Commit& late) -> std::optional<int> {
    for (const Commit* newer : commits)
      if (newer->outcome == Outcome::ok && newer->generation > late.generation &&
          newer->completed_us < late.invoked_us && was_learned(*newer))
        return newer->generation;
    for (const Membership* newer : memberships)
      if (newer->generation > late.generation && newer->learned_us < late.invoked_us) return newer->generation;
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

// Finds commits that succeeded although another member had been assigned the partition since.
void check_owners(const std::vector<const Commit*>& commits, const std::vector<const Membership*>& memberships,
                  int64_t stale_us, Findings& findings) {
  for (const Commit* late : commits) {
    if (late->outcome != Outcome::ok || late->member.empty()) continue;
    for (const Membership* other : memberships)
      if (other->identity != late->member && other->partitions.contains(late->partition) &&
          other->asked_us > late->assigned_us && other->learned_us < late->invoked_us - stale_us)
        findings.add(Anomaly::stale_commit,
                     "group {} accepted offset {} of {} from {} at {} us, after {} was assigned the partition at {} us",
                     late->group, late->offset, late->partition, late->member, late->completed_us, other->identity,
                     other->learned_us);
  }
}

}  // namespace

void check_commits(const History& history, Findings& findings) {
  std::map<std::string, std::vector<const Membership*>> memberships;
  for (const Membership& one : history.memberships) memberships[one.group].push_back(&one);
  std::map<std::pair<std::string, Partition>, std::vector<const Commit*>> groups;
  for (const Commit& commit : history.commits) {
    groups[{commit.group, commit.partition}].push_back(&commit);
    if (commit.offset > commit.processed)
      findings.add(Anomaly::commit_passes_processing, "group {} committed {} offset {}, processed up to {}",
                   commit.group, commit.partition, commit.offset, commit.processed);
  }
  for (const auto& [key, commits] : groups) {
    check_owners(commits, memberships[key.first], history.stale_us, findings);
    if (!history.groups_with_epochs.contains(key.first)) check_generations(commits, memberships[key.first], findings);
  }
  static const std::vector<const Commit*> none;
  for (const CommittedOffset& told : history.committed) {
    const auto group = groups.find({told.group, told.partition});
    const Commit* instead = nullptr;
    if (const auto wrong = judge(told, group == groups.end() ? none : group->second, history.stale_us, instead))
      findings.add(*wrong, "group {}: the coordinator returned offset {} of {} at {} us{}", told.group, told.offset,
                   told.partition, told.completed_us,
                   instead == nullptr
                       ? ""
                       : fmt::format(", after a commit of {} at {} us", instead->offset, instead->completed_us));
  }
}

}  // namespace moldau::sim
