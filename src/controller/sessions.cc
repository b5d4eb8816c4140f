#include "controller/sessions.h"

#include <utility>

namespace moldau::controller {

void BrokerSessions::begin(int32_t broker, int64_t now_ms) { sessions_[broker] = {.last_contact_ms = now_ms}; }

void BrokerSessions::on_registered(int32_t broker, int64_t now_ms) {
  sessions_[broker] = {.last_contact_ms = now_ms, .never_expires = broker == local_broker_};
}

void BrokerSessions::heartbeat(int32_t broker, int64_t now_ms, Offset applied_offset) {
  Session& session = sessions_[broker];
  session.last_contact_ms = now_ms;
  session.applied_offset = applied_offset;
  session.is_disconnected = session.is_expired = false;
}

void BrokerSessions::mark_disconnected(int32_t broker) {
  if (const auto found = sessions_.find(broker); found != sessions_.end()) found->second.is_disconnected = true;
}

void BrokerSessions::expire(int32_t broker) {
  if (const auto found = sessions_.find(broker); found != sessions_.end()) found->second.is_expired = true;
}

bool BrokerSessions::has_expired(int32_t broker, int64_t now_ms) const {
  const auto found = sessions_.find(broker);
  if (found == sessions_.end() || found->second.is_expired) return true;
  return !found->second.never_expires && now_ms - found->second.last_contact_ms >= timeout_ms_;
}

bool BrokerSessions::is_id_in_use(int32_t broker, int64_t now_ms) const {
  if (has_expired(broker, now_ms) || sessions_.at(broker).is_disconnected) return false;
  return broker != local_broker_ || sessions_.at(broker).never_expires;
}

void BrokerSessions::detect_stall(int64_t now_ms) {
  const std::optional<int64_t> last_ms = std::exchange(last_check_ms_, now_ms);
  if (!last_ms || now_ms - *last_ms < timeout_ms_ / 2) return;
  for (auto& [broker, session] : sessions_) session.last_contact_ms = now_ms;
}

Offset BrokerSessions::applied_offset(int32_t broker) const {
  const auto found = sessions_.find(broker);
  return found == sessions_.end() ? no_offset : found->second.applied_offset;
}

std::optional<Offset> BrokerSessions::shutdown_offset(int32_t broker) const {
  const auto found = sessions_.find(broker);
  return found == sessions_.end() ? std::nullopt : found->second.shutdown_offset;
}

}  // namespace moldau::controller
