#include "broker/share_sessions.h"

#include <algorithm>

#include "base/mutant.h"

namespace moldau::broker {

using protocol::ErrorCode;

static constexpr size_t share_place_bytes = 128;  // in the list and the map

bool ShareSession::add(const SharePlace& place) {
  if (MOLDAU_MUTANT("share-session-unbounded")) {
    if (std::ranges::find(places_, place) == places_.end()) places_.push_back(place);
    return true;
  }
  if (positions_.contains(place)) return true;
  if (!size.grow(share_place_bytes)) return false;
  positions_.emplace(place, places_.insert(places_.end(), place));
  return true;
}

void ShareSession::remove(const SharePlace& place) {
  const auto position = positions_.extract(place);
  if (position.empty()) return;
  places_.erase(position.mapped());
  size.shrink(share_place_bytes);
}

void ShareSession::move_to_end(const SharePlace& place) {
  if (const auto position = positions_.find(place); position != positions_.end())
    places_.splice(places_.end(), places_, position->second);
}

result<ShareSessionPtr, ErrorCode> ShareSessions::open(const void* connection, const std::string& group,
                                                       const std::string& member, int32_t epoch) {
  const auto key = std::pair(group, member);
  if (epoch == first_epoch) {
    const auto found = connections_.find(connection);
    const bool is_known = found != connections_.end() && found->second.sessions.contains(key);
    if (!is_known && count_ >= most_) return fail(ErrorCode::share_session_limit_reached);
    const uint64_t number = found != connections_.end() ? found->second.number : next_connection_++;
    auto session = std::make_shared<ShareSession>(
        std::make_shared<const share::Holder>(share::Holder{.member = member, .connection = number}), memory_);
    if (!session->size.grow(group.size() + 2 * member.size())) return fail(ErrorCode::share_session_limit_reached);
    Connection& of = connections_[connection];
    of.number = number;
    if (!is_known) ++count_;
    return of.sessions[key] = std::move(session);
  }
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return fail(ErrorCode::share_session_not_found);
  const auto session = found->second.sessions.find(key);
  if (session == found->second.sessions.end()) return fail(ErrorCode::share_session_not_found);
  ShareSessionPtr opened = session->second;
  if (epoch == last_epoch) {
    found->second.sessions.erase(session);
    --count_;
    return opened;
  }
  if (epoch != opened->next_epoch) return fail(ErrorCode::invalid_share_session_epoch);
  opened->next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  return opened;
}

std::optional<uint64_t> ShareSessions::close(const void* connection) {
  const auto closed = connections_.extract(connection);
  if (closed.empty()) return std::nullopt;
  count_ -= closed.mapped().sessions.size();
  return closed.mapped().number;
}

}  // namespace moldau::broker
