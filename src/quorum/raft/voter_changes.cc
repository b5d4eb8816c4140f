#include "quorum/raft/voter_changes.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::raft {

using protocol::ErrorCode;

static VoterChangeError not_found(const std::vector<Voter>& voters, const ReplicaKey& key) {
  std::string names;
  for (const Voter& voter : voters)
    names += fmt::format("{}{} (directory {})", names.empty() ? "" : ", ", voter.id, voter.directory_id);
  return {ErrorCode::voter_not_found,
          fmt::format("Node {} with directory {} is not a voter. The voters are {}.", key.id, key.directory_id, names)};
}

VoterChangeResult add_voter(std::vector<Voter> voters, const Voter& added) {
  const auto existing = std::ranges::find(voters, added.id, &Voter::id);
  if (existing == voters.end()) {
    voters.push_back(added);
    return voters;
  }
  if (existing->directory_id == added.directory_id)
    return fail(VoterChangeError{ErrorCode::duplicate_voter, fmt::format("Node {} is already a voter.", added.id)});
  return fail(
      VoterChangeError{ErrorCode::duplicate_voter,
                       fmt::format("Node {} is already a voter, with directory {}. If that disk is lost, remove "
                                   "this voter first.",
                                   added.id, existing->directory_id)});
}

VoterChangeResult remove_voter(std::vector<Voter> voters, const ReplicaKey& removed) {
  const auto found = std::ranges::find_if(
      voters, [&](const Voter& voter) { return ReplicaKey{voter.id, voter.directory_id} == removed; });
  if (found == voters.end()) return fail(not_found(voters, removed));
  if (voters.size() == 1)
    return fail(VoterChangeError{ErrorCode::invalid_request,
                                 fmt::format("Node {} is the only voter. Add another one first.", removed.id)});
  voters.erase(found);
  return voters;
}

VoterChangeResult update_voter(std::vector<Voter> voters, const Voter& updated) {
  const auto found = std::ranges::find_if(
      voters, [&](const Voter& voter) { return voter.id == updated.id && voter.directory_id == updated.directory_id; });
  if (found == voters.end()) return fail(not_found(voters, {updated.id, updated.directory_id}));
  *found = updated;
  return voters;
}

}  // namespace moldau::raft
