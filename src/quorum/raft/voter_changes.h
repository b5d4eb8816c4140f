// Single-voter changes to the metadata quorum (KIP-853). Pure functions that return the new voter set or an error.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "protocol/error_code.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

struct VoterChangeError {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;  // includes advice for the operator
};
using VoterChangeResult = result<std::vector<Voter>, VoterChangeError>;

[[nodiscard]] VoterChangeResult add_voter(std::vector<Voter> voters, const Voter& added);
[[nodiscard]] VoterChangeResult remove_voter(std::vector<Voter> voters, const ReplicaKey& removed);
// Updates a voter's endpoints.
[[nodiscard]] VoterChangeResult update_voter(std::vector<Voter> voters, const Voter& updated);

}  // namespace moldau::raft
