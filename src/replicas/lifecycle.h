// Lifecycle: registers this broker with the controller, sends heartbeats, has the broker unfenced and fenced, and
// announces its shutdown (KIP-631). The only sender of heartbeats.
//
// Owned by the node, on shard 0.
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

  // Registers the broker, fenced, and begins to send heartbeats. A session of this node's previous process, and
  // controllers that cannot be reached, are waited for up to initial.broker.registration.timeout.ms. The error is a
  // sentence that says what to do.
  [[nodiscard]] runtime::task<result<void, std::string>> register_broker(protocol::BrokerRegistrationRequest request);
  // Returns once the controller has unfenced this broker, so that it may lead partitions. Call it when all logs are
  // open.
  [[nodiscard]] runtime::task<result<void, std::string>> unfence();
  // Tells the controller which log directories are offline or cordoned. Call DirectoryAssignments::send() first: the
  // controller elects new leaders only for partitions that its metadata places in a failed directory. The error is a
  // sentence.
  [[nodiscard]] runtime::task<result<void, std::string>> report_directories();
  // Controlled shutdown: returns once the controller has taken away this broker's leaderships, so that clients look for
  // new leaders. Gives up if no controller answers.
  [[nodiscard]] runtime::task<void> leave();
  // Ends the heartbeats, after a start that failed.
  [[nodiscard]] runtime::task<void> stop() { return heartbeats_.stop(); }

  // The heartbeat to send now. While a log directory is full, it has the broker fenced, so that other brokers take
  // over.
  [[nodiscard]] protocol::BrokerHeartbeatRequest heartbeat() const;
  // For the next heartbeats.
  void set_unreachable_brokers(std::vector<int32_t> brokers) { unreachable_brokers_ = std::move(brokers); }
  // The controller keeps this broker fenced because its links with these brokers are broken.
  [[nodiscard]] const std::vector<int32_t>& cut_off_from() const { return cut_off_from_; }

 private:
  using Done = result<void, std::string>;
  [[nodiscard]] runtime::task<protocol::BrokerHeartbeatResponse> send(protocol::BrokerHeartbeatRequest heartbeat);
  [[nodiscard]] Done explain_refusal(protocol::ErrorCode error) const;
  runtime::task<void> beat();
  // Whether a log directory is full, and other brokers can take over every partition.
  [[nodiscard]] bool can_give_way() const;

  Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  bool wants_fence_ = true;                                     // until the logs are open
  protocol::ErrorCode last_error_ = protocol::ErrorCode::none;  // of a heartbeat
  std::vector<int32_t> unreachable_brokers_;
  std::vector<int32_t> cut_off_from_;
  runtime::PeriodicWork heartbeats_;
};

}  // namespace moldau::replicas
