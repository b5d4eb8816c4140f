// Lifecycle: registers this broker with the controller, sends heartbeats, requests fencing and unfencing, and performs
// controlled shutdown (KIP-631). No other class sends heartbeats. Kafka: BrokerLifecycleManager.
//
// Owned by the node and used only on shard 0.
#pragma once

#include <utility>
#include <vector>

#include "quorum/controller_channel.h"
#include "replicas/replicas.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

class Lifecycle {
 public:
  Lifecycle(Replicas& replicas, quorum::ControllerChannel& controller) : replicas_(replicas), controller_(controller) {}

  // Registers the broker as fenced and starts sending heartbeats. Retries for up to
  // initial.broker.registration.timeout.ms while the previous process's session is still active or the controllers are
  // unreachable. Returns an actionable error message on failure.
  [[nodiscard]] runtime::task<result<void, std::string>> register_broker(protocol::BrokerRegistrationRequest request);
  // Returns once the controller has unfenced this broker, which allows the broker to lead partitions. Call this when
  // all logs are open. Returns an error message if the controller rejects the heartbeat or the broker is still fenced
  // after 60 s.
  [[nodiscard]] runtime::task<result<void, std::string>> unfence();
  // Reports offline and cordoned log directories to the controller. Call DirectoryAssignments::send() first: the
  // controller elects new leaders only for partitions that its metadata assigns to a failed directory. Returns an error
  // message on failure.
  [[nodiscard]] runtime::task<result<void, std::string>> report_directories();
  // Returns once the controller has moved all leadership off this broker, so that clients switch to the new leaders.
  // Gives up if no controller responds.
  [[nodiscard]] runtime::task<void> controlled_shutdown();
  // When the controller last accepted a heartbeat, on the monotonic clock.
  [[nodiscard]] int64_t last_response_us() const { return last_response_us_; }

  // Builds the next heartbeat request. It asks the controller to fence this broker while a hung disk keeps it from
  // following the metadata, provided that there is another broker.
  [[nodiscard]] protocol::BrokerHeartbeatRequest heartbeat() const;
  // Sets the brokers that this broker cannot reach. Subsequent heartbeats report them to the controller.
  void set_unreachable_brokers(std::vector<int32_t> brokers) { unreachable_brokers_ = std::move(brokers); }
  // The brokers from which, according to the controller, a network partition separates this broker. The controller
  // keeps this broker fenced for that reason.
  [[nodiscard]] const std::vector<int32_t>& isolated_from() const { return isolated_from_; }

 private:
  using LifecycleResult = result<void, std::string>;
  [[nodiscard]] runtime::task<protocol::BrokerHeartbeatResponse> send(protocol::BrokerHeartbeatRequest heartbeat);
  [[nodiscard]] LifecycleResult registration_result(protocol::ErrorCode error) const;
  runtime::task<void> send_periodic_heartbeat();
  [[nodiscard]] bool is_stalled_by_disk() const;

  Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  bool wants_fence_ = true;                                     // true until the logs are open
  protocol::ErrorCode last_error_ = protocol::ErrorCode::none;  // from the last heartbeat
  int64_t last_response_us_ = 0;
  std::vector<int32_t> unreachable_brokers_;
  std::vector<int32_t> isolated_from_;
  runtime::PeriodicWork heartbeats_;
};

}  // namespace moldau::replicas
