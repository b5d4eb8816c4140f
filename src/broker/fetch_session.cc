#include "broker/fetch_session.h"

#include <algorithm>
#include <set>

#include "base/assert.h"
#include "base/mutant.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::FetchRequest;

namespace {

constexpr int32_t final_epoch = -1;   // a full fetch without a session; ends an existing one
constexpr int32_t initial_epoch = 0;  // a full fetch that requests a new session
constexpr int64_t idle_us = 120'000'000;
constexpr int16_t first_fetch_session_version_by_id = 13;

std::string key_of(const std::string& topic, const Uuid& topic_id, int32_t partition, bool by_topic_id) {
  std::string key = by_topic_id ? std::string(reinterpret_cast<const char*>(&topic_id), sizeof topic_id) : topic;
  key.append(reinterpret_cast<const char*>(&partition), sizeof partition);
  return key;
}

void update(FetchItem& item, const FetchRequest::FetchPartition& asked) {
  // A request names a partition again if it wants other records. If not, the follower has begun to copy it anew,
  // perhaps in a new epoch, and has ignored what it was told meanwhile.
  if (item.current_leader_epoch != asked.current_leader_epoch || item.fetch_offset == asked.fetch_offset)
    item.told_high_watermark = -1;
  item.current_leader_epoch = asked.current_leader_epoch;
  item.fetch_offset = asked.fetch_offset;
  item.last_fetched_epoch = asked.last_fetched_epoch;
  item.log_start_offset = asked.log_start_offset;
  item.max_bytes = asked.partition_max_bytes;
}

std::vector<FetchItem> items_of(const FetchRequest& request) {
  std::vector<FetchItem> items;
  for (const auto& topic : request.topics) {
    for (const auto& asked : topic.partitions) {
      FetchItem& item = items.emplace_back();
      item.topic = topic.topic;
      item.topic_id = topic.topic_id;
      item.partition = asked.partition;
      update(item, asked);
    }
  }
  return items;
}

// In the list and the map of a session.
size_t bytes_of(const FetchItem& item) { return sizeof item + 2 * item.topic.size() + 128; }

// Returns false if there is no memory for it.
bool add(FetchSession& session, FetchItem item) {
  std::string key = key_of(item.topic, item.topic_id, item.partition, session.by_topic_id);
  if (const auto known = session.by_key.find(key); known != session.by_key.end()) {
    *known->second = std::move(item);
    return true;
  }
  if (!session.size.grow(bytes_of(item))) return false;
  session.items.push_back(std::move(item));
  session.by_key.emplace(std::move(key), std::prev(session.items.end()));
  return true;
}

int32_t following(int32_t epoch) { return epoch == INT32_MAX ? 1 : epoch + 1; }

}  // namespace

bool FetchContext::include(FetchItem& item, const protocol::FetchResponse::PartitionData& answer, bool has_records) {
  const bool changed = has_records || answer.error_code != ErrorCode::none || answer.preferred_read_replica >= 0 ||
                       answer.diverging_epoch.epoch >= 0 || item.told_high_watermark != answer.high_watermark ||
                       item.told_log_start_offset != answer.log_start_offset;
  if (session) {
    // After an error, the next response must include the partition even if nothing else has changed. Nor does a
    // follower take the high watermark from a response that makes it truncate.
    const bool truncates = answer.diverging_epoch.epoch >= 0 && !MOLDAU_MUTANT("high-watermark-not-told-again");
    const bool is_taken = answer.error_code == ErrorCode::none && !truncates;
    item.told_high_watermark = is_taken ? answer.high_watermark : -1;
    item.told_log_start_offset = answer.log_start_offset;
    if (has_records) {
      const auto place = session->by_key.find(key_of(item.topic, item.topic_id, item.partition, session->by_topic_id));
      if (place != session->by_key.end() && &*place->second == &item)
        session->items.splice(session->items.end(), session->items, place->second);
    }
  }
  return kind != Kind::incremental || changed;
}

FetchContext FetchSessionCache::open(const FetchRequest& request, int16_t version, int64_t now_us,
                                     const std::string& caller) {
  const bool full = request.session_epoch == initial_epoch || request.session_epoch == final_epoch;
  return full ? open_full(request, version, now_us, caller) : open_incremental(request, version, now_us, caller);
}

FetchContext FetchSessionCache::open_full(const FetchRequest& request, int16_t version, int64_t now_us,
                                          const std::string& caller) {
  if (const auto former = sessions_.find(request.session_id);
      former != sessions_.end() && former->second->owner == caller)
    sessions_.erase(former);
  FetchContext context;
  context.own_items = items_of(request);
  const bool wanted = request.session_epoch == initial_epoch;
  const bool privileged = request.replica_id >= 0 || request.replica_state.replica_id >= 0;
  size_t bytes = 0;
  for (const FetchItem& item : context.own_items) bytes += bytes_of(item);
  if (wanted && !context.own_items.empty() && make_room(privileged, context.own_items.size(), bytes, now_us)) {
    auto session = std::make_shared<FetchSession>(memory_);
    session->id = new_id();
    session->owner = caller;
    session->by_topic_id = version >= first_fetch_session_version_by_id;
    session->privileged = privileged;
    session->created_us = session->last_used_us = now_us;
    for (FetchItem& item : context.own_items) {
      const bool has_room = add(*session, std::move(item));
      MOLDAU_ASSERT(has_room);
    }
    context.own_items.clear();
    context.kind = FetchContext::Kind::full;
    context.session_id = session->id;
    sessions_.emplace(session->id, session);
    context.session = std::move(session);
    context.lease = context.session->lease;
    for (FetchItem& item : context.session->items) context.items.push_back(&item);
  } else {
    for (FetchItem& item : context.own_items) context.items.push_back(&item);
  }
  return context;
}

FetchContext FetchSessionCache::open_incremental(const FetchRequest& request, int16_t version, int64_t now_us,
                                                 const std::string& caller) {
  FetchContext context;
  const auto found = sessions_.find(request.session_id);
  if (found == sessions_.end() || found->second->owner != caller) {
    context.error = ErrorCode::fetch_session_id_not_found;
    return context;
  }
  FetchSession& session = *found->second;
  // A request that is being served uses the session's items, so no other may change them. Clients never send two at a
  // time.
  if (session.next_epoch != request.session_epoch || session.lease.use_count() > 1) {
    context.error = ErrorCode::invalid_fetch_session_epoch;
    return context;
  }
  const bool by_topic_id = version >= first_fetch_session_version_by_id;
  if (by_topic_id != session.by_topic_id) {
    context.error = ErrorCode::fetch_session_topic_id_error;
    return context;
  }
  for (const auto& topic : request.topics) {
    for (const auto& asked : topic.partitions) {
      const auto known = session.by_key.find(key_of(topic.topic, topic.topic_id, asked.partition, by_topic_id));
      if (known != session.by_key.end()) {
        update(*known->second, asked);
        continue;
      }
      FetchItem item;
      item.topic = topic.topic;
      item.topic_id = topic.topic_id;
      item.partition = asked.partition;
      update(item, asked);
      if (add(session, std::move(item))) continue;
      sessions_.erase(found);  // the client goes on with full requests
      context.error = ErrorCode::fetch_session_id_not_found;
      return context;
    }
  }
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t partition : topic.partitions) {
      const auto known = session.by_key.find(key_of(topic.topic, topic.topic_id, partition, by_topic_id));
      if (known == session.by_key.end()) continue;
      session.size.shrink(bytes_of(*known->second));
      session.items.erase(known->second);
      session.by_key.erase(known);
    }
  }
  if (session.items.empty()) {  // as in Kafka, a session without partitions ends
    sessions_.erase(found);
    return context;
  }
  session.next_epoch = following(session.next_epoch);
  session.last_used_us = now_us;
  context.kind = FetchContext::Kind::incremental;
  context.session_id = session.id;
  context.session = found->second;
  context.lease = session.lease;
  for (FetchItem& item : session.items) context.items.push_back(&item);
  return context;
}

// Evicts a session if the cache is full, by Kafka's rules: one that has been idle for two minutes, or else one that is
// at least two minutes old and less important: a consumer's rather than a follower's, or with fewer partitions.
bool FetchSessionCache::make_room(bool privileged, size_t item_count, size_t bytes, int64_t now_us) {
  const auto has_room = [&] {
    return sessions_.size() < slots_ && memory_->used_bytes + bytes <= memory_->limit_bytes;
  };
  if (bytes > memory_->max_session_bytes) return false;
  if (has_room()) return true;
  if (sessions_.empty()) return false;
  auto oldest = sessions_.begin();
  for (auto at = sessions_.begin(); at != sessions_.end(); ++at)
    if (at->second->last_used_us < oldest->second->last_used_us) oldest = at;
  auto victim = sessions_.end();
  if (now_us - oldest->second->last_used_us >= idle_us) {
    victim = oldest;
  } else {
    for (auto at = sessions_.begin(); at != sessions_.end(); ++at) {
      const FetchSession& other = *at->second;
      const bool weaker = privileged != other.privileged ? privileged : item_count > other.items.size();
      if (!weaker || now_us - other.created_us < idle_us) continue;
      if (victim == sessions_.end() || other.items.size() < victim->second->items.size()) victim = at;
    }
  }
  if (victim == sessions_.end()) return false;
  sessions_.erase(victim);
  ++evictions_;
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
