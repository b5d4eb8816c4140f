// The in-memory state of a classic group: members, protocol votes and generation. This file has only the group's own
// rules; timers, records and request handling are in rebalance.h and the per-request files.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "groups/coordinator_types.h"

namespace moldau::groups {

// A JoinGroup or SyncGroup request whose response is deferred.
struct ParkedRequest {
  ReplyToken token = 0;
  int16_t version = 0;
};

struct MemberProtocol {
  std::string name;
  Bytes metadata;
  friend bool operator==(const MemberProtocol&, const MemberProtocol&) = default;
};

struct ClassicMember {
  std::string id;
  std::optional<std::string> instance_id;  // set for static members (KIP-345)
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = 0;
  int32_t session_timeout_ms = 0;
  std::vector<MemberProtocol> protocols;  // in the member's order of preference, without duplicates
  Bytes assignment;
  bool is_new = false;      // has not completed a rebalance; can expire even with a pending JoinGroup
  uint64_t join_order = 0;  // increases with each member added
  std::optional<ParkedRequest> awaiting_join;
  std::optional<ParkedRequest> awaiting_sync;

  [[nodiscard]] const Bytes* metadata(std::string_view protocol) const;
};

struct ClassicGroup {
  ClassicState state = ClassicState::empty;
  ClassicState previous_state = ClassicState::empty;
  std::optional<int64_t> state_timestamp_ms;
  int32_t generation = 0;
  std::optional<std::string> protocol_type;
  std::optional<std::string> protocol_name;
  std::optional<std::string> leader;
  std::map<std::string, ClassicMember, std::less<>> members;
  std::map<std::string, std::string, std::less<>> static_members;  // instance id to member id
  std::map<std::string, int32_t, std::less<>> protocol_support;    // protocol name to number of supporting members
  std::set<std::string, std::less<>> pending_join;                 // member ids issued with MEMBER_ID_REQUIRED
  std::set<std::string, std::less<>> pending_sync;         // members of this generation that have not synced yet
  int32_t awaiting_join = 0;                               // number of members with a parked JoinGroup
  bool new_member_added = false;                           // since the last check of the initial delay
  int32_t initial_delay_ms = 0;                            // current initial rebalance delay (KIP-134)
  int32_t initial_remaining_ms = 0;                        // how much longer that delay may be extended
  std::optional<std::set<std::string>> subscribed_topics;  // null: unknown
  uint64_t next_join_order = 0;
  int64_t metadata_bytes = 0;  // total over all members
};

// Approximate number of bytes that a member adds to the leader's JoinGroup response.
[[nodiscard]] int64_t metadata_bytes(std::string_view client_id, const std::optional<std::string>& instance_id,
                                     const std::vector<MemberProtocol>& protocols);

[[nodiscard]] std::string_view state_name(ClassicState state);

[[nodiscard]] ClassicMember* find_member(ClassicGroup& group, std::string_view member_id);
[[nodiscard]] bool is_leader(const ClassicGroup& group, std::string_view member_id);
[[nodiscard]] bool uses_consumer_protocol(const ClassicGroup& group);

// Checks that the member belongs to the group. Returns NONE, UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if the instance
// id now belongs to a different member id (KIP-345).
[[nodiscard]] ErrorCode validate_member(const ClassicGroup& group, std::string_view member_id,
                                        const std::optional<std::string>& instance_id);
// Whether a member with this protocol type and these protocols is compatible with the group.
[[nodiscard]] bool supports_protocols(const ClassicGroup& group, std::string_view protocol_type,
                                      const std::vector<MemberProtocol>& protocols);

// Adds a member. The first member determines the group's protocol type and becomes the leader.
ClassicMember& add_member(ClassicGroup& group, ClassicMember member, std::string_view protocol_type);
// Removes a member or pending member. If it was the leader, the member that joined first takes over.
void remove_member(ClassicGroup& group, std::string_view member_id);
void set_protocols(ClassicGroup& group, ClassicMember& member, std::vector<MemberProtocol> protocols);
// Stores the member's JoinGroup request until the join phase completes; a null `parked` clears the stored request.
// Returns the previously stored request.
std::optional<ParkedRequest> park_join(ClassicGroup& group, ClassicMember& member, std::optional<ParkedRequest> parked);

[[nodiscard]] bool all_members_joined(const ClassicGroup& group);
[[nodiscard]] int32_t rebalance_timeout_ms(const ClassicGroup& group);
// Keeps the current leader if it has rejoined; otherwise elects the longest-standing member that has rejoined. Returns
// false if no member has rejoined.
bool elect_joined_leader(ClassicGroup& group);
// Selects the protocol with the most votes among those that all members support. The leader's preference breaks ties.
[[nodiscard]] std::string select_protocol(const ClassicGroup& group);

void transition(ClassicGroup& group, ClassicState state, int64_t now_ms);
// Bumps the generation. The group selects a protocol and transitions to CompletingRebalance, or transitions to Empty if
// it has no members.
void begin_generation(ClassicGroup& group, int64_t now_ms);
void refresh_subscribed_topics(ClassicGroup& group);
[[nodiscard]] bool is_subscribed(const ClassicGroup& group, std::string_view topic);

}  // namespace moldau::groups
