// Single-voter changes to the metadata quorum (KIP-853). Pure functions that return the new voter set or an error.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "protocol/error_code.h"
#include "raft/voters.h"

namespace moldau::raft {

struct VoterRefusal {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;  // includes advice for the operator
};
using ChangedVoters = result<std::vector<Voter>, VoterRefusal>;

[[nodiscard]] ChangedVoters add_voter(std::vector<Voter> voters, const Voter& added);
[[nodiscard]] ChangedVoters remove_voter(std::vector<Voter> voters, const ReplicaKey& removed);
// Updates a voter's endpoints.
[[nodiscard]] ChangedVoters update_voter(std::vector<Voter> voters, const Voter& updated);

}  // namespace moldau::raft
