#include "quorum/raft/voter_seal.h"

#include <fmt/format.h>

#include "base/sidecar.h"
#include "base/token_reader.h"

namespace moldau::raft {

std::string write_voter_seal(const VoterSeal& seal) {
  constexpr size_t sector_bytes = 512;
  const size_t text_bytes = sector_bytes - encode_sidecar("voter", "").size() - 1;
  std::string text = fmt::format("created.ns {}\nflushed {}\ncommitted {}\n", seal.created_ns, seal.flushed_end.value(),
                                 seal.committed_end.value());
  const std::string state = seal.state ? write_quorum_state(*seal.state) : "";
  if (text.size() + state.size() <= text_bytes) text += state;  // fits unless there are dozens of voters
  text.resize(text_bytes, ' ');
  return encode_sidecar("voter", text + "\n");
}

std::optional<VoterSeal> read_voter_seal(std::string_view file) {
  TokenReader tokens(decode_sidecar("voter", file).value_or(""));
  const auto number_after = [&tokens](std::string_view name) {
    tokens.expect(name);
    return tokens.number();
  };
  VoterSeal seal{number_after("created.ns"), Offset(number_after("flushed")), Offset(number_after("committed")), {}};
  if (tokens.has_more())
    if (auto state = read_quorum_state(tokens.token())) seal.state = std::move(*state);
  if (tokens.failed()) return std::nullopt;
  return seal;
}

std::optional<QuorumState> newer_state(const std::optional<QuorumState>& sealed,
                                       const std::optional<QuorumState>& file_state) {
  if (!sealed) return file_state;
  if (!file_state) return sealed;
  if (file_state->leader_epoch != sealed->leader_epoch)
    return file_state->leader_epoch > sealed->leader_epoch ? file_state : sealed;
  return sealed->leader_id >= 0 || sealed->voted_id >= 0 ? sealed : file_state;
}

}  // namespace moldau::raft
