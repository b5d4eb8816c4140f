// The file `.moldau_voter`: a controller's own record of how far its metadata log reached, and a second copy of
// quorum-state, with a checksum. It lies beside the log's directory, so that it shows the loss of that too. Apache
// Kafka ignores it. Pure text here. docs/internals/damage.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "raft/quorum_state.h"

namespace moldau::raft {

inline constexpr std::string_view voter_seal_file_name = ".moldau_voter";

struct VoterSeal {
  int64_t created_ns = 0;   // of the file itself, which a copy does not share; 0: not known
  Offset flushed_end{0};    // the voter may have acknowledged everything before it
  Offset committed_end{0};  // at least everything before it is committed
  std::optional<QuorumState> state;
  friend bool operator==(const VoterSeal&, const VoterSeal&) = default;
};

// Always one sector, so that it can be overwritten in place.
[[nodiscard]] std::string write_voter_seal(const VoterSeal& seal);
// Null if it is damaged.
[[nodiscard]] std::optional<VoterSeal> read_voter_seal(std::string_view file);

// The state to go on with. The sealed one is written first, so the file can be newer only after Apache Kafka has run.
[[nodiscard]] std::optional<QuorumState> newer_state(const std::optional<QuorumState>& sealed,
                                                     const std::optional<QuorumState>& in_file);

}  // namespace moldau::raft
