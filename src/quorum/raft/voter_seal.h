// The voter seal (integrity checkpoint), stored in `.moldau_voter`: a checksummed record of a controller's flushed and
// committed metadata offsets, plus a second copy of quorum-state. The file is stored next to __cluster_metadata-0, so
// that the loss of that whole directory is also detected. Apache Kafka ignores the file. Encoding and decoding only;
// see docs/internals/corruption.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "quorum/raft/quorum_state.h"

namespace moldau::raft {

inline constexpr std::string_view voter_seal_file_name = ".moldau_voter";

struct VoterSeal {
  int64_t created_ns = 0;   // the file's creation time, which differs in a copy; 0 if unknown
  Offset flushed_end{0};    // the voter may have acknowledged all records below this offset
  Offset committed_end{0};  // a lower bound on the high watermark
  std::optional<QuorumState> state;
  friend bool operator==(const VoterSeal&, const VoterSeal&) = default;
};

// The encoded seal is always one 512-byte sector, so that the file can be overwritten in place.
[[nodiscard]] std::string write_voter_seal(const VoterSeal& seal);
// Returns null if the file is corrupt.
[[nodiscard]] std::optional<VoterSeal> read_voter_seal(std::string_view file);

// Selects the quorum state to resume from: the copy in the seal, or the contents of the quorum-state file. The seal is
// written first, so quorum-state can be newer only if Apache Kafka has run on the directory.
[[nodiscard]] std::optional<QuorumState> newer_state(const std::optional<QuorumState>& sealed,
                                                     const std::optional<QuorumState>& file_state);

}  // namespace moldau::raft
