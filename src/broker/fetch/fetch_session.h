// Fetch sessions (KIP-227): the node remembers which partitions a client fetches, so that requests and responses
// contain only changes.
//
// Each shard has a session cache for its connections. If a session is unknown, the client gets
// FETCH_SESSION_ID_NOT_FOUND and falls back to a full fetch. This code does not read logs:
// FetchContext::items_to_read() returns the partitions to read, and FetchContext::update_and_should_include() decides
// which results go into the response. See docs/internals/fetch.md.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/fetch/fetch_queue.h"
#include "broker/fetch/session_memory.h"
#include "protocol/error_code.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"

namespace moldau::broker {

// The request-wide inputs that affect the result of a partition read. No watch fires when these inputs change, so all
// idle items must then be read again.
struct ReadConditions {
  int16_t version = 0;
  bool read_committed = false;
  std::optional<std::pair<int32_t, int64_t>> follower;  // broker id and broker epoch
  size_t rack_hash = 0;
  uint64_t acl_version = 0;
  int64_t leadership_check_tick = 0;  // changes when leadership must be revalidated
  friend bool operator==(const ReadConditions&, const ReadConditions&) = default;
};

struct FetchItemKey {
  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  friend bool operator==(const FetchItemKey&, const FetchItemKey&) = default;
  struct Hash {
    size_t operator()(const FetchItemKey& key) const;
  };
};

// A sessionless request uses a temporary session with id 0.
struct FetchSession {
  explicit FetchSession(std::shared_ptr<SessionBudget> memory) : memory_charge(std::move(memory)) {}

  SessionMemoryCharge memory_charge;
  int32_t id = 0;
  std::string owner;  // only this principal can use or close the session
  int32_t next_epoch = 1;
  bool uses_topic_ids = false;
  bool privileged = false;  // belongs to a follower
  int64_t created_us = 0;
  int64_t last_used_us = 0;
  // Shared with the in-flight request to mark the session as in use.
  std::shared_ptr<bool> lease = std::make_shared<bool>();
  std::unordered_map<FetchItemKey, FetchItem, FetchItemKey::Hash> items;
  // Used instead of `items` for a sessionless request, which may list a partition more than once.
  std::vector<FetchItem> sessionless_items;
  FetchQueue queue;
  ReadConditions conditions;  // the conditions of the last read
};

// The state of one fetch request.
struct FetchContext {
  protocol::ErrorCode error = protocol::ErrorCode::none;  // if set, `session` is null
  bool is_incremental = false;
  std::shared_ptr<FetchSession> session;
  std::shared_ptr<bool> lease;  // keeps the session marked as in use

  [[nodiscard]] bool is_empty() const { return session->items.empty() && session->sessionless_items.empty(); }
  // Returns the items to read now, in order. The items have watches, unless the request is sessionless and cannot wait,
  // in which case they are never read again.
  [[nodiscard]] std::vector<FetchItem*> items_to_read(const ReadConditions& conditions, bool may_wait) const;
  // Records the offsets sent for the partition in the session, and returns whether the response must include the
  // partition. Call this exactly once for each queued item, in order.
  [[nodiscard]] bool update_and_should_include(FetchItem& item, const protocol::FetchResponse::PartitionData& data,
                                               bool has_records) const;
};

class FetchSessionCache {
 public:
  // Keeps at most `slots` sessions within `memory`; further clients fetch without a session. Give each shard a
  // different `seed`, so that their session ids differ.
  FetchSessionCache(size_t slots, uint64_t seed, SessionMemory memory = {}, SessionMemory follower_memory = {})
      : slots_(slots),
        memory_(std::make_shared<SessionBudget>(memory)),
        follower_memory_(std::make_shared<SessionBudget>(follower_memory)),
        next_random_(seed) {}

  // Creates, continues or closes a session, depending on the request's session epoch. `caller` is the client's
  // principal. The result's `error` may be FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH or
  // FETCH_SESSION_TOPIC_ID_ERROR.
  [[nodiscard]] FetchContext open(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                  const std::string& caller = {});

  [[nodiscard]] size_t size() const { return sessions_.size(); }

 private:
  [[nodiscard]] FetchContext open_full(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                       const std::string& caller);
  [[nodiscard]] FetchContext open_incremental(const protocol::FetchRequest& request, int16_t version, int64_t now_us,
                                              const std::string& caller);
  [[nodiscard]] FetchContext open_sessionless(const protocol::FetchRequest& request, size_t item_count) const;
  [[nodiscard]] bool make_room(bool privileged, size_t item_count, size_t bytes, int64_t now_us);
  [[nodiscard]] int32_t new_id();

  size_t slots_;
  std::shared_ptr<SessionBudget> memory_;
  std::shared_ptr<SessionBudget> follower_memory_;
  uint64_t next_random_;
  std::unordered_map<int32_t, std::shared_ptr<FetchSession>> sessions_;
};

}  // namespace moldau::broker
