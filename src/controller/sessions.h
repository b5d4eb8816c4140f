// BrokerSessions: tracks each broker's last heartbeat and applied metadata offset (KIP-631). Kept in memory only, so a
// new active controller starts fresh sessions.
//
// Owned by the controller. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"

namespace moldau::controller {

class BrokerSessions {
 public:
  // `local_broker` is the broker in this process. Once it has registered, its session never expires.
  BrokerSessions(int32_t local_broker, int64_t timeout_ms) : local_broker_(local_broker), timeout_ms_(timeout_ms) {}

  // Starts a session with a full timeout for a broker that a previous controller unfenced.
  void begin(int32_t broker, int64_t now_ms);
  // Starts a session for a broker that has just registered, replacing the session of any previous incarnation.
  void on_registered(int32_t broker, int64_t now_ms);
  void heartbeat(int32_t broker, int64_t now_ms, Offset applied_offset);

  // Records that the broker closed its connection. Until the broker's next heartbeat, another incarnation may register
  // with the same id.
  void mark_disconnected(int32_t broker);
  // Expires the session immediately. Called when the broker's process has exited.
  void expire(int32_t broker);

  [[nodiscard]] bool has_expired(int32_t broker, int64_t now_ms) const;
  // Whether a live session prevents another incarnation from registering with this id. The local broker's previous
  // incarnation is known to be dead, so there is no need to wait for its session.
  [[nodiscard]] bool is_id_in_use(int32_t broker, int64_t now_ms) const;
  // Call before has_expired(), several times per session timeout. A long gap between calls means that this process
  // stalled and could not receive heartbeats. All sessions are then reset, so that healthy brokers are not fenced.
  void detect_stall(int64_t now_ms);

  // The metadata offset that the broker has applied; no_offset before its first heartbeat.
  [[nodiscard]] Offset applied_offset(int32_t broker) const;
  // For a broker in controlled shutdown, stores the offset of the last record that moved a leadership away from the
  // broker.
  void set_shutdown_offset(int32_t broker, Offset last_offset) { sessions_[broker].shutdown_offset = last_offset; }
  [[nodiscard]] std::optional<Offset> shutdown_offset(int32_t broker) const;

 private:
  struct Session {
    int64_t last_contact_ms = 0;
    Offset applied_offset = no_offset;
    std::optional<Offset> shutdown_offset;
    bool never_expires = false;
    bool is_disconnected = false;
    bool is_expired = false;
  };

  int32_t local_broker_;
  int64_t timeout_ms_;
  std::map<int32_t, Session> sessions_;
  std::optional<int64_t> last_check_ms_;
};

}  // namespace moldau::controller
