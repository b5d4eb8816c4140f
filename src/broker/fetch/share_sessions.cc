#include "broker/fetch/share_sessions.h"

#include <algorithm>

namespace moldau::broker {

using protocol::ErrorCode;

static constexpr size_t share_partition_entry_bytes = 128;  // one list node plus one map node

bool ShareSession::add(const TopicIdPartition& partition) {
  if (positions_.contains(partition)) return true;
  if (!memory_charge.grow(share_partition_entry_bytes)) return false;
  positions_.emplace(partition, partitions_.insert(partitions_.end(), partition));
  return true;
}

void ShareSession::remove(const TopicIdPartition& partition) {
  const auto position = positions_.extract(partition);
  if (position.empty()) return;
  partitions_.erase(position.mapped());
  memory_charge.shrink(share_partition_entry_bytes);
}

void ShareSession::move_to_end(const TopicIdPartition& partition) {
  if (const auto position = positions_.find(partition); position != positions_.end())
    partitions_.splice(partitions_.end(), partitions_, position->second);
}

result<ShareSessionPtr, ErrorCode> ShareSessions::open(const void* connection, const std::string& group,
                                                       const std::string& member, int32_t epoch) {
  const auto key = std::pair(group, member);
  if (epoch == initial_epoch) {
    const auto found = connections_.find(connection);
    const bool is_known = found != connections_.end() && found->second.sessions.contains(key);
    if (!is_known && session_count_ >= max_sessions_) return fail(ErrorCode::share_session_limit_reached);
    const uint64_t id = found != connections_.end() ? found->second.id : next_connection_id_++;
    auto session = std::make_shared<ShareSession>(
        std::make_shared<const share::LockHolder>(share::LockHolder{.member = member, .connection = id}), memory_);
    if (!session->memory_charge.grow(group.size() + 2 * member.size()))
      return fail(ErrorCode::share_session_limit_reached);
    Connection& entry = connections_[connection];
    entry.id = id;
    if (!is_known) ++session_count_;
    return entry.sessions[key] = std::move(session);
  }
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return fail(ErrorCode::share_session_not_found);
  const auto session = found->second.sessions.find(key);
  if (session == found->second.sessions.end()) return fail(ErrorCode::share_session_not_found);
  ShareSessionPtr existing_session = session->second;
  if (epoch == final_epoch) {
    found->second.sessions.erase(session);
    --session_count_;
    return existing_session;
  }
  if (epoch != existing_session->next_epoch) return fail(ErrorCode::invalid_share_session_epoch);
  existing_session->next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  return existing_session;
}

std::optional<uint64_t> ShareSessions::close(const void* connection) {
  const auto closed = connections_.extract(connection);
  if (closed.empty()) return std::nullopt;
  session_count_ -= closed.mapped().sessions.size();
  return closed.mapped().id;
}

}  // namespace moldau::broker
