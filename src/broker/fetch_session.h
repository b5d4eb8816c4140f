// Fetch sessions (KIP-227): the node remembers which partitions a client fetches, so that requests and responses
// contain only changes.
//
// Each shard has a cache for its connections. If a session is unknown, the client gets FETCH_SESSION_ID_NOT_FOUND and
// starts again with a full fetch. This code does not read logs: FetchContext::unread() returns the partitions to read,
// and FetchContext::include() decides which of the answers go into the response. See docs/internals/fetch.md.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/fetch_queue.h"
#include "broker/session_memory.h"
#include "protocol/error_code.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"

namespace moldau::broker {

// What the result of a read depends on besides its item and its partition. When it changes, no item is idle any more.
struct ReadConditions {
  int16_t version = 0;
  bool read_committed = false;
  std::optional<std::pair<int32_t, int64_t>> follower;  // its broker id and epoch
  size_t rack_hash = 0;
  uint64_t acl_version = 0;
  int64_t leadership_check = 0;  // changes whenever leaders must check that they still lead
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

// A request without a session has one of its own, with the id 0.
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
  std::unordered_map<FetchItemKey, FetchItem, FetchItemKey::Hash> items;
  std::vector<FetchItem> request_items;  // instead of `items` if the id is 0; a partition may be repeated
  FetchQueue queue;
  ReadConditions conditions;  // of the last read
};

// The state of one fetch request.
struct FetchContext {
  protocol::ErrorCode error = protocol::ErrorCode::none;  // if set, `session` is null
  bool is_incremental = false;
  std::shared_ptr<FetchSession> session;
  std::shared_ptr<bool> lease;  // of the session

  [[nodiscard]] bool is_empty() const { return session->items.empty() && session->request_items.empty(); }
  // The items to read now, in order. They have watches, unless nothing can follow this read.
  [[nodiscard]] std::vector<FetchItem*> unread(const ReadConditions& conditions, bool may_wait) const;
  // Whether the response must include this answer. Updates the session, so call it exactly once for each item of its
  // queue, in order.
  [[nodiscard]] bool include(FetchItem& item, const protocol::FetchResponse::PartitionData& answer,
                             bool has_records) const;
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
  [[nodiscard]] FetchContext open_sessionless(const protocol::FetchRequest& request, size_t item_count) const;
  [[nodiscard]] bool make_room(bool privileged, size_t item_count, size_t bytes, int64_t now_us);
  [[nodiscard]] int32_t new_id();

  size_t slots_;
  std::shared_ptr<SessionMemory> memory_;
  uint64_t next_random_;
  uint64_t evictions_ = 0;
  std::unordered_map<int32_t, std::shared_ptr<FetchSession>> sessions_;
};

}  // namespace moldau::broker
