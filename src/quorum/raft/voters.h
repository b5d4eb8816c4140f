// The metadata quorum's voter set and its control record (KIP-853). Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "protocol/messages/voters_record.h"

namespace moldau::raft {

// The range of kraft.version that this release supports.
inline constexpr int16_t min_kraft_version = 0;
inline constexpr int16_t max_kraft_version = 1;

struct VoterEndpoint {
  std::string name;  // controller listener name
  std::string host;
  uint16_t port = 0;
  friend bool operator==(const VoterEndpoint&, const VoterEndpoint&) = default;
};

// Returns the endpoint with this listener name, or null if `endpoints` is empty. Falls back to the first endpoint,
// because a response that reports a leader must include an address for that leader.
[[nodiscard]] const VoterEndpoint* find_endpoint(const std::vector<VoterEndpoint>& endpoints, std::string_view name);

struct Voter {
  int32_t id = -1;
  Uuid directory_id;  // zero if unknown (static voters)
  std::vector<VoterEndpoint> endpoints;
  friend bool operator==(const Voter&, const Voter&) = default;
};

// A node ID and metadata directory ID. A wiped disk gets a new directory ID, and so is a different replica (KIP-853).
struct ReplicaKey {
  int32_t id = -1;
  Uuid directory_id;  // zero if unknown, as in a static quorum
  friend bool operator==(const ReplicaKey&, const ReplicaKey&) = default;
  // Whether both keys may identify the same replica. An unknown directory ID matches any.
  [[nodiscard]] bool matches(const ReplicaKey& other) const {
    return id == other.id &&
           (directory_id.is_zero() || other.directory_id.is_zero() || directory_id == other.directory_id);
  }
};

[[nodiscard]] protocol::VotersRecord voters_record(const std::vector<Voter>& voters);
[[nodiscard]] std::vector<Voter> voters_of(const protocol::VotersRecord& record);

}  // namespace moldau::raft
