// The timers of a coordinator shard: one deadline per key, earliest first.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::groups {

enum class DeadlineKind : uint8_t {
  session,
  join,            // classic group: end of the join phase
  sync,            // classic group: all members must have sent SyncGroup
  revocation,      // consumer or streams group: the member must have completed its revocation
  rejoin,          // classic protocol member of a consumer group: JoinGroup is due
  resync,          // classic protocol member of a consumer group: SyncGroup is due
  expire_offsets,  // periodic offset expiration for the whole shard
  cleanup,         // the next slice of a scan; see cleanup.h
};

struct DeadlineKey {
  DeadlineKind kind = DeadlineKind::session;
  std::string group;
  std::string member;  // empty for group-level timers
  friend auto operator<=>(const DeadlineKey&, const DeadlineKey&) = default;
};

class Deadlines {
 public:
  // Sets or replaces the deadline of this key.
  void set(const DeadlineKey& key, int64_t deadline_ms);
  void set_if_absent(const DeadlineKey& key, int64_t deadline_ms);
  void cancel(const DeadlineKey& key);
  void cancel_member(std::string_view group, std::string_view member);
  void cancel_group(std::string_view group);
  void clear();
  [[nodiscard]] bool contains(const DeadlineKey& key) const { return by_key_.contains(key); }
  [[nodiscard]] std::optional<int64_t> next() const;
  // Removes and returns the earliest key whose deadline is at or before `now_ms`. Equal deadlines fire in the order in
  // which they were set.
  [[nodiscard]] std::optional<DeadlineKey> pop_due(int64_t now_ms);

 private:
  using Position = std::pair<int64_t, uint64_t>;  // deadline, sequence number
  std::map<Position, DeadlineKey> by_time_;
  std::map<DeadlineKey, Position> by_key_;
  uint64_t next_sequence_ = 0;
};

[[nodiscard]] inline DeadlineKey revocation_key(const std::string& group_id, const std::string& member_id) {
  return {DeadlineKind::revocation, group_id, member_id};
}

}  // namespace moldau::groups
