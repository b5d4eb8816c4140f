#include "controller/sessions.h"

#include <utility>

namespace moldau::controller {

void Sessions::begin(int32_t broker, int64_t now_ms) { sessions_[broker] = {.last_contact_ms = now_ms}; }

void Sessions::registered(int32_t broker, int64_t now_ms) {
  sessions_[broker] = {.last_contact_ms = now_ms, .never_expires = broker == local_broker_};
}

void Sessions::heartbeat(int32_t broker, int64_t now_ms, Offset applied) {
  Session& session = sessions_[broker];
  session.last_contact_ms = now_ms;
  session.applied = applied;
  session.is_disconnected = session.is_expired = false;
}

void Sessions::mark_disconnected(int32_t broker) {
  if (const auto found = sessions_.find(broker); found != sessions_.end()) found->second.is_disconnected = true;
}

void Sessions::expire(int32_t broker) {
  if (const auto found = sessions_.find(broker); found != sessions_.end()) found->second.is_expired = true;
}

bool Sessions::has_expired(int32_t broker, int64_t now_ms) const {
  const auto found = sessions_.find(broker);
  if (found == sessions_.end() || found->second.is_expired) return true;
  return !found->second.never_expires && now_ms - found->second.last_contact_ms >= timeout_ms_;
}

bool Sessions::is_id_in_use(int32_t broker, int64_t now_ms) const {
  if (has_expired(broker, now_ms) || sessions_.at(broker).is_disconnected) return false;
  return broker != local_broker_ || sessions_.at(broker).never_expires;
}

void Sessions::detect_stall(int64_t now_ms) {
  const std::optional<int64_t> last_ms = std::exchange(last_check_ms_, now_ms);
  if (!last_ms || now_ms - *last_ms < timeout_ms_ / 2) return;
  for (auto& [broker, session] : sessions_) session.last_contact_ms = now_ms;
}

Offset Sessions::applied(int32_t broker) const {
  const auto found = sessions_.find(broker);
  return found == sessions_.end() ? no_offset : found->second.applied;
}

std::optional<Offset> Sessions::shutdown_offset(int32_t broker) const {
  const auto found = sessions_.find(broker);
  return found == sessions_.end() ? std::nullopt : found->second.shutdown_offset;
}

}  // namespace moldau::controller
