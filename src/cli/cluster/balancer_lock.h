// BalancerLock: keeps two balancers from working on one cluster, with requests that Apache Kafka also serves.
//
// The lock is the only membership of a classic group. Each process joins with a protocol name of its own, so the
// coordinator rejects the second with INCONSISTENT_GROUP_PROTOCOL, and frees the lock when its holder's session
// expires. Drains share one protocol name, so they exclude a balance, but not each other.
#pragma once

#include <string>

#include "cli/session.h"

namespace moldau::cli {

class BalancerLock {
 public:
  static constexpr int32_t session_timeout_ms = 6000;  // the least that brokers accept by default

  enum class Purpose : uint8_t { balance, drain };

  BalancerLock(const Context& context, client::Cluster& cluster, Purpose purpose);

  // Fails if another process holds the lock for longer than a killed one can. Only warns if the group is unavailable.
  [[nodiscard]] task<client::client_result<>> acquire(StopRequest& stop);
  // Call about once a second. Fails if another process has taken the lock. Does nothing without acquire().
  [[nodiscard]] task<client::client_result<>> renew();
  [[nodiscard]] task<void> release();
  [[nodiscard]] bool is_locked_out() const { return is_locked_out_; }

 private:
  // Returns false if another process holds the lock.
  [[nodiscard]] task<client::client_result<bool>> try_hold();
  [[nodiscard]] task<client::client_result<protocol::ErrorCode>> join();
  [[nodiscard]] task<client::client_result<protocol::ErrorCode>> heartbeat();

  const Context& context_;
  client::Cluster& cluster_;
  Purpose purpose_;
  std::string protocol_name_;
  std::string member_id_;
  int32_t generation_ = -1;  // -1 unless the lock is held
  bool is_in_use_ = false;
  bool is_locked_out_ = false;
};

}  // namespace moldau::cli
