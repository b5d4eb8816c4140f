#include "broker/share_sessions.h"

#include <algorithm>

namespace moldau::broker {

using protocol::ErrorCode;

void ShareSession::add(const SharePlace& place) {
  if (std::ranges::find(places, place) == places.end()) places.push_back(place);
}

result<ShareSessionPtr, ErrorCode> ShareSessions::open(const void* connection, const std::string& group,
                                                       const std::string& member, int32_t epoch) {
  const auto key = std::pair(group, member);
  if (epoch == first_epoch) {
    const auto found = connections_.find(connection);
    const bool is_known = found != connections_.end() && found->second.sessions.contains(key);
    if (!is_known && count_ >= most_) return fail(ErrorCode::share_session_limit_reached);
    Connection& of = found != connections_.end() ? found->second : connections_[connection];
    if (of.number == 0) of.number = next_connection_++;
    if (!is_known) ++count_;
    const auto holder = std::make_shared<const share::Holder>(share::Holder{.member = member, .connection = of.number});
    return of.sessions[key] = std::make_shared<ShareSession>(ShareSession{.holder = holder, .places = {}});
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
