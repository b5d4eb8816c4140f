// Fetch sessions (KIP-227): the node remembers which partitions a client fetches, so that requests and responses
// contain only changes.
//
// Each shard has a cache for its connections. If a session is unknown, the client gets FETCH_SESSION_ID_NOT_FOUND and
// starts again with a full fetch. This code does not read logs: open() returns the partitions to fetch, and
// FetchContext::include() decides which of the answers go into the response. See docs/internals/fetch.md.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/uuid.h"
#include "broker/session_memory.h"
#include "protocol/error_code.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"

namespace moldau::broker {

// A partition to fetch. From version 13 on, requests contain topic ids, and `topic` is empty.
struct FetchItem {
  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  int32_t current_leader_epoch = -1;
  int64_t fetch_offset = 0;
  int32_t last_fetched_epoch = -1;
  int64_t log_start_offset = -1;  // of a follower; -1 from consumers
  int32_t max_bytes = 0;

  // The values in the last response; -1 makes the next response include the partition.
  int64_t told_high_watermark = -1;
  int64_t told_log_start_offset = -1;
};

struct FetchSession {
  explicit FetchSession(std::shared_ptr<SessionMemory> memory) : size(std::move(memory)) {}

  SessionSize size;
  int32_t id = 0;
  std::string owner;  // a principal: others cannot use or end it
  int32_t next_epoch = 1;
  bool by_topic_id = false;
  bool privileged = false;  // belongs to a follower
  int64_t created_us = 0;
  int64_t last_used_us = 0;
  std::shared_ptr<bool> lease = std::make_shared<bool>();  // also held by a request that is being served
  std::list<FetchItem> items;  // in the order of reading; a partition that returned records moves to the end
  std::unordered_map<std::string, std::list<FetchItem>::iterator> by_key;
};

class FetchSessionCache;

// The state of one fetch request.
struct FetchContext {
  enum class Kind : uint8_t { sessionless, full, incremental };

  Kind kind = Kind::sessionless;
  protocol::ErrorCode error = protocol::ErrorCode::none;  // if set, `items` is empty
  int32_t session_id = 0;                                 // for the response
  std::shared_ptr<FetchSession> session;                  // null if there is none
  std::shared_ptr<bool> lease;                            // of the session
  std::vector<FetchItem*> items;                          // to fetch, in order
  std::vector<FetchItem> own_items;                       // the storage of `items` if there is no session

  // Whether the response must include this answer. Updates the session, so call it exactly once for each item, in
  // order.
  [[nodiscard]] bool include(FetchItem& item, const protocol::FetchResponse::PartitionData& answer, bool has_records);
};

class FetchSessionCache {
 public:
  // Keeps at most `slots` sessions, within `memory`; other clients fetch without one. Give each shard another `seed`,
  // so that their session ids differ.
  FetchSessionCache(size_t slots, uint64_t seed, SessionMemory memory = {})
      : slots_(slots), memory_(std::make_shared<SessionMemory>(memory)), next_random_(seed) {}

  // `caller` is the client's principal.
  [[nodiscard]] FetchContext open(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                  const std::string& caller = {});

  [[nodiscard]] size_t size() const { return sessions_.size(); }
  [[nodiscard]] uint64_t evictions() const { return evictions_; }

 private:
  [[nodiscard]] FetchContext open_full(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                       const std::string& caller);
  [[nodiscard]] FetchContext open_incremental(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                              const std::string& caller);
  [[nodiscard]] bool make_room(bool privileged, size_t item_count, size_t bytes, int64_t now_us);
  [[nodiscard]] int32_t new_id();

  size_t slots_;
  std::shared_ptr<SessionMemory> memory_;
  uint64_t next_random_;
  uint64_t evictions_ = 0;
  std::unordered_map<int32_t, std::shared_ptr<FetchSession>> sessions_;
};

}  // namespace moldau::broker
