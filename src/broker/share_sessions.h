// Share sessions (KIP-932): a node remembers which partitions a member of a share group reads, so that its requests
// only say what has changed. A session belongs to a connection and ends with it; then the member's locks end, too.
//
// One for each shard, for its connections.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "broker/session_memory.h"
#include "protocol/error_code.h"
#include "share/holder.h"

namespace moldau::broker {

struct SharePlace {
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const SharePlace&, const SharePlace&) = default;
};

class ShareSession {
 public:
  ShareSession(share::HolderPtr of, std::shared_ptr<SessionMemory> memory)
      : holder(std::move(of)), size(std::move(memory)) {}

  const share::HolderPtr holder;
  int32_t next_epoch = 1;
  SessionSize size;

  // In the order of reading.
  [[nodiscard]] const std::list<SharePlace>& places() const { return places_; }
  // Returns false if there is no memory for it.
  [[nodiscard]] bool add(const SharePlace& place);
  void remove(const SharePlace& place);
  // For a partition that has returned records, so that the others get their turn.
  void move_to_end(const SharePlace& place);

 private:
  std::list<SharePlace> places_;
  std::map<SharePlace, std::list<SharePlace>::iterator> positions_;
};
using ShareSessionPtr = std::shared_ptr<ShareSession>;

class ShareSessions {
 public:
  static constexpr int32_t first_epoch = 0;  // of a request that begins a session
  static constexpr int32_t last_epoch = -1;  // of one that ends it

  // Keeps at most `most` sessions. `shard` makes the connections' numbers differ from those of other shards.
  ShareSessions(size_t most, int shard, SessionMemory memory = {})
      : most_(most),
        memory_(std::make_shared<SessionMemory>(memory)),
        next_connection_((static_cast<uint64_t>(shard) << 48) + 1) {}

  // Begins, continues or ends the session of this member on this connection, which is any pointer that identifies it.
  // Fails with SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH or SHARE_SESSION_LIMIT_REACHED.
  [[nodiscard]] result<ShareSessionPtr, protocol::ErrorCode> open(const void* connection, const std::string& group,
                                                                  const std::string& member, int32_t epoch);
  [[nodiscard]] bool knows(const void* connection) const { return connections_.contains(connection); }
  // The connection is gone. Returns the number under which its members have locks; null if it had no session.
  std::optional<uint64_t> close(const void* connection);

 private:
  struct Connection {
    uint64_t number = 0;
    std::map<std::pair<std::string, std::string>, ShareSessionPtr> sessions;  // by group and member
  };
  size_t most_;
  std::shared_ptr<SessionMemory> memory_;
  size_t count_ = 0;
  uint64_t next_connection_;
  std::map<const void*, Connection> connections_;
};

}  // namespace moldau::broker
