#include "broker/fetch/fetch_session.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::FetchRequest;

namespace {

constexpr int32_t final_epoch = -1;   // a sessionless full fetch; closes any existing session
constexpr int32_t initial_epoch = 0;  // a full fetch that requests a new session
constexpr int64_t session_eviction_us = 120'000'000;
constexpr int16_t first_session_version_with_topic_ids = 13;

void update(FetchItem& item, const FetchRequest::FetchPartition& requested) {
  // A partition normally reappears in a request because its fetch offset advanced. If the offset is unchanged or the
  // leader epoch differs, the follower has restarted replication and discarded earlier responses, so resend the high
  // watermark.
  if (item.current_leader_epoch != requested.current_leader_epoch || item.fetch_offset == requested.fetch_offset)
    item.sent_high_watermark = -1;
  item.current_leader_epoch = requested.current_leader_epoch;
  item.fetch_offset = requested.fetch_offset;
  item.last_fetched_epoch = requested.last_fetched_epoch;
  item.log_start_offset = requested.log_start_offset;
  item.max_bytes = requested.partition_max_bytes;
}

void enqueue(FetchSession& session, FetchItem& item, const FetchRequest::FetchTopic& topic,
             const FetchRequest::FetchPartition& requested) {
  item.topic = topic.topic;
  item.topic_id = topic.topic_id;
  item.partition = requested.partition;
  // Fast path: if a caught-up consumer only advances its fetch offset, the partition need not be read again.
  const bool is_at_end = requested.fetch_offset == item.caught_up_offset;
  const bool has_caught_up = item.caught_up_offset >= 0 && is_at_end && requested.fetch_offset > item.fetch_offset &&
                             requested.current_leader_epoch == item.current_leader_epoch &&
                             requested.last_fetched_epoch < 0;
  item.caught_up_offset = -1;
  update(item, requested);
  if (has_caught_up)
    item.is_idle = true;
  else
    session.queue.add(item);
}

// The memory used by an item, including its key, its watch, and its map and queue entries.
size_t item_bytes(const std::string& topic) {
  return sizeof(FetchItem) + sizeof(FetchItemKey) + sizeof(ItemWatch) + 2 * topic.size() + 96;
}

// Adds or updates the requested partitions. Returns false if that exceeds the memory limit.
bool add_partitions(FetchSession& session, const FetchRequest& request) {
  for (const auto& topic : request.topics) {
    for (const auto& requested : topic.partitions) {
      const auto [entry, is_new] = session.items.try_emplace({topic.topic, topic.topic_id, requested.partition});
      if (is_new && !session.memory_charge.grow(item_bytes(topic.topic))) return false;
      enqueue(session, entry->second, topic, requested);
    }
  }
  return true;
}

void forget_partitions(FetchSession& session, const FetchRequest& request) {
  std::vector<decltype(session.items)::node_type> forgotten;
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t partition : topic.partitions) {
      auto node = session.items.extract({topic.topic, topic.topic_id, partition});
      if (node.empty()) continue;
      session.memory_charge.shrink(item_bytes(topic.topic));
      node.mapped().is_idle = true;  // so that remove_idle() dequeues all forgotten partitions in one pass
      forgotten.push_back(std::move(node));
    }
  }
  if (!forgotten.empty()) session.queue.remove_idle();
}

int32_t next_session_epoch(int32_t epoch) { return epoch == INT32_MAX ? 1 : epoch + 1; }

}  // namespace

size_t FetchItemKey::Hash::operator()(const FetchItemKey& key) const {
  const int64_t parts[] = {key.topic.empty() ? 0 : static_cast<int64_t>(std::hash<std::string>()(key.topic)),
                           key.topic_id.most_significant, key.topic_id.least_significant, key.partition};
  return std::hash<std::string_view>()(as_text(std::as_bytes(std::span(parts))));
}

std::vector<FetchItem*> FetchContext::items_to_read(const ReadConditions& conditions, bool may_wait) const {
  const ReadConditions before = std::exchange(session->conditions, conditions);
  if (before != conditions) {
    for (FetchItem& item : session->sessionless_items) session->queue.add(item);
    for (auto& [key, item] : session->items) {
      // Followers and consumers use different types of watch.
      if (before.follower.has_value() != conditions.follower.has_value()) item.drop_watch();
      session->queue.add(item);
    }
  }
  return session->queue.items_to_read(may_wait || session->id != 0);
}

bool FetchContext::update_and_should_include(FetchItem& item, const protocol::FetchResponse::PartitionData& data,
                                             bool has_records) const {
  const bool changed = has_records || data.error_code != ErrorCode::none || data.preferred_read_replica >= 0 ||
                       data.diverging_epoch.epoch >= 0 || item.sent_high_watermark != data.high_watermark ||
                       item.sent_log_start_offset != data.log_start_offset;
  // After an error, the next response must include the partition even if nothing else has changed. The same applies
  // after a diverging epoch, because a truncating follower ignores the high watermark in that response.
  const bool truncates = data.diverging_epoch.epoch >= 0;
  const bool is_applied = data.error_code == ErrorCode::none && !truncates;
  item.sent_high_watermark = is_applied ? data.high_watermark : -1;
  item.sent_log_start_offset = data.log_start_offset;
  if (has_records) session->queue.move_to_end(item);
  return !is_incremental || changed;
}

FetchContext FetchSessionCache::open(const FetchRequest& request, int16_t version, int64_t now_us,
                                     const std::string& caller) {
  const bool full = request.session_epoch == initial_epoch || request.session_epoch == final_epoch;
  return full ? open_full(request, version, now_us, caller) : open_incremental(request, version, now_us, caller);
}

FetchContext FetchSessionCache::open_full(const FetchRequest& request, int16_t version, int64_t now_us,
                                          const std::string& caller) {
  if (const auto previous = sessions_.find(request.session_id);
      previous != sessions_.end() && previous->second->owner == caller)
    sessions_.erase(previous);
  const bool privileged = request.replica_id >= 0 || request.replica_state.replica_id >= 0;
  size_t count = 0;
  size_t bytes = 0;
  for (const auto& topic : request.topics) {
    count += topic.partitions.size();
    bytes += topic.partitions.size() * item_bytes(topic.topic);
  }
  if (request.session_epoch != initial_epoch || count == 0 || !make_room(privileged, count, bytes, now_us))
    return open_sessionless(request, count);
  const auto session = std::make_shared<FetchSession>(privileged ? follower_memory_ : memory_);
  session->id = new_id();
  session->owner = caller;
  session->uses_topic_ids = version >= first_session_version_with_topic_ids;
  session->privileged = privileged;
  session->created_us = session->last_used_us = now_us;
  const bool has_room = add_partitions(*session, request);
  MOLDAU_ASSERT(has_room);
  sessions_.emplace(session->id, session);
  return {.session = session, .lease = session->lease};
}

FetchContext FetchSessionCache::open_sessionless(const FetchRequest& request, size_t item_count) const {
  const auto session = std::make_shared<FetchSession>(memory_);
  session->sessionless_items = std::vector<FetchItem>(item_count);
  auto item = session->sessionless_items.begin();
  for (const auto& topic : request.topics)
    for (const auto& requested : topic.partitions) enqueue(*session, *item++, topic, requested);
  return {.session = session};
}

FetchContext FetchSessionCache::open_incremental(const FetchRequest& request, int16_t version, int64_t now_us,
                                                 const std::string& caller) {
  const auto found = sessions_.find(request.session_id);
  if (found == sessions_.end() || found->second->owner != caller)
    return {.error = ErrorCode::fetch_session_id_not_found};
  FetchSession& session = *found->second;
  // An in-flight request references the session's items, so no other request may modify them. Well-behaved clients have
  // only one request in flight per session.
  if (session.next_epoch != request.session_epoch || session.lease.use_count() > 1)
    return {.error = ErrorCode::invalid_fetch_session_epoch};
  if ((version >= first_session_version_with_topic_ids) != session.uses_topic_ids)
    return {.error = ErrorCode::fetch_session_topic_id_error};
  if (!add_partitions(session, request)) {
    sessions_.erase(found);  // the client falls back to full fetches
    return {.error = ErrorCode::fetch_session_id_not_found};
  }
  forget_partitions(session, request);
  if (session.items.empty()) {  // as in Kafka, an empty session is closed
    sessions_.erase(found);
    return open_sessionless({}, 0);
  }
  session.next_epoch = next_session_epoch(session.next_epoch);
  session.last_used_us = now_us;
  return {.is_incremental = true, .session = found->second, .lease = session.lease};
}

// Evicts a session if the cache is full, following KIP-227. The evicted session must either have been idle for two
// minutes, or be at least two minutes old and have lower priority than the new session. Follower sessions outrank
// consumer sessions, and then larger sessions outrank smaller sessions. Returns whether the new session fits.
bool FetchSessionCache::make_room(bool privileged, size_t item_count, size_t bytes, int64_t now_us) {
  const SessionBudget& memory = privileged ? *follower_memory_ : *memory_;
  const auto has_room = [&] { return sessions_.size() < slots_ && memory.bytes.has_room(bytes); };
  if (bytes > memory.max_session_bytes) return false;
  if (has_room()) return true;
  if (sessions_.empty()) return false;
  auto oldest = sessions_.begin();
  for (auto it = sessions_.begin(); it != sessions_.end(); ++it)
    if (it->second->last_used_us < oldest->second->last_used_us) oldest = it;
  auto victim = sessions_.end();
  if (now_us - oldest->second->last_used_us >= session_eviction_us) {
    victim = oldest;
  } else {
    for (auto it = sessions_.begin(); it != sessions_.end(); ++it) {
      const FetchSession& other = *it->second;
      const bool has_lower_priority = privileged != other.privileged ? privileged : item_count > other.items.size();
      if (!has_lower_priority || now_us - other.created_us < session_eviction_us) continue;
      if (victim == sessions_.end() || other.items.size() < victim->second->items.size()) victim = it;
    }
  }
  if (victim == sessions_.end()) return false;
  sessions_.erase(victim);
  return has_room();
}

int32_t FetchSessionCache::new_id() {
  while (true) {
    next_random_ = next_random_ * 6364136223846793005ULL + 1442695040888963407ULL;
    const auto id = static_cast<int32_t>(next_random_ >> 33);
    if (id > 0 && !sessions_.contains(id)) return id;
  }
}

}  // namespace moldau::broker
