// Share sessions (KIP-932): the node remembers which partitions a share group member fetches, so that requests contain
// only changes. A session belongs to a connection. Closing the connection ends the session and releases the member's
// acquisition locks.
//
// Each shard has one ShareSessions for its connections.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "broker/fetch/session_memory.h"
#include "protocol/error_code.h"
#include "share/partition/lock_holder.h"

namespace moldau::broker {

struct TopicIdPartition {
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const TopicIdPartition&, const TopicIdPartition&) = default;
};

class ShareSession {
 public:
  ShareSession(share::LockHolderPtr lock_holder, std::shared_ptr<SessionBudget> memory)
      : holder(std::move(lock_holder)), memory_charge(std::move(memory)) {}

  const share::LockHolderPtr holder;
  int32_t next_epoch = 1;
  SessionMemoryCharge memory_charge;

  // The session's partitions, in read order.
  [[nodiscard]] const std::list<TopicIdPartition>& partitions() const { return partitions_; }
  // Returns false if the memory limit would be exceeded.
  [[nodiscard]] bool add(const TopicIdPartition& partition);
  void remove(const TopicIdPartition& partition);
  // Call this after a partition returns records, so that the other partitions are not starved.
  void move_to_end(const TopicIdPartition& partition);

 private:
  std::list<TopicIdPartition> partitions_;
  std::map<TopicIdPartition, std::list<TopicIdPartition>::iterator> positions_;
};
using ShareSessionPtr = std::shared_ptr<ShareSession>;

class ShareSessions {
 public:
  static constexpr int32_t initial_epoch = 0;  // opens a session
  static constexpr int32_t final_epoch = -1;   // closes a session

  // Keeps at most `max_sessions` sessions. `shard` makes connection ids unique across shards.
  ShareSessions(size_t max_sessions, int shard, SessionMemory memory = {})
      : max_sessions_(max_sessions),
        memory_(std::make_shared<SessionBudget>(memory)),
        next_connection_id_((static_cast<uint64_t>(shard) << 48) + 1) {}

  // Opens, continues or closes the member's session, depending on `epoch`. `connection` is any pointer that identifies
  // the connection. Fails with SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH or SHARE_SESSION_LIMIT_REACHED.
  [[nodiscard]] result<ShareSessionPtr, protocol::ErrorCode> open(const void* connection, const std::string& group,
                                                                  const std::string& member, int32_t epoch);
  [[nodiscard]] bool contains(const void* connection) const { return connections_.contains(connection); }
  // Removes the sessions of a closed connection. Returns the connection id under which the sessions' acquisition locks
  // are held, or null if the connection had no session.
  std::optional<uint64_t> close(const void* connection);

 private:
  struct Connection {
    uint64_t id = 0;
    std::map<std::pair<std::string, std::string>, ShareSessionPtr> sessions;  // by group and member
  };
  size_t max_sessions_;
  std::shared_ptr<SessionBudget> memory_;
  size_t session_count_ = 0;
  uint64_t next_connection_id_;
  std::map<const void*, Connection> connections_;
};

}  // namespace moldau::broker
