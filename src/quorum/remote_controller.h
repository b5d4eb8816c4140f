// RemoteController: sends this broker's requests to the active controller, and rediscovers it after a failover.
//
// Runs on the quorum shard. Heartbeats, ISR changes and client requests use separate connections, so that a slow
// request never delays a heartbeat.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "quorum/controller_connection.h"
#include "runtime/environment.h"
#include "runtime/scope.h"
#include "runtime/stop_token.h"

namespace moldau::quorum {

struct RemoteControllerOptions {
  int32_t node_id = -1;
  int64_t connect_timeout_ms = 2000;
  int64_t request_timeout_ms = 4500;  // per attempt; less than the broker session timeout
  int64_t retry_timeout_ms = 30'000;  // request.timeout.ms; covers all attempts
  int64_t retry_backoff_ms = 50;
  client::SecurityPtr security;
};

class RemoteController {
 public:
  // `leader` returns the active controller, or null while it is unknown.
  RemoteController(runtime::Environment& environment, RemoteControllerOptions options,
                   std::function<std::optional<raft::Server>()> leader)
      : options_(std::move(options)),
        leader_(std::move(leader)),
        channels_{make_channel(environment), make_channel(environment), make_channel(environment)} {}

  [[nodiscard]] std::optional<raft::Server> leader() const { return leader_(); }

  // Returns the first response for which `is_from_leader` is true, or the last error after the retry timeout. A failed
  // request may still have taken effect.
  using IsFromLeader = std::function<bool(const client::RawResponse&)>;
  [[nodiscard]] runtime::task<client::client_result<client::RawResponse>> exchange(client::AnyRequest request,
                                                                                   int16_t max_version,
                                                                                   IsFromLeader is_from_leader);
  // Sets a deadline, `wait_ms` from now, after which neither current nor future requests are retried.
  void stop_retrying_after(int64_t wait_ms);
  // Fails all in-flight and future requests.
  [[nodiscard]] runtime::task<void> stop();

 private:
  [[nodiscard]] ControllerConnection make_channel(runtime::Environment& environment) const {
    return {environment,
            {.client_id = std::to_string(options_.node_id),
             .connect_timeout_ms = options_.connect_timeout_ms,
             .request_timeout_ms = options_.request_timeout_ms,
             .security = options_.security}};
  }
  [[nodiscard]] ControllerConnection& channel_for(protocol::ApiKey key);
  [[nodiscard]] runtime::task<ControllerConnection::ConnectResult> connect(ControllerConnection& channel);

  RemoteControllerOptions options_;
  std::function<std::optional<raft::Server>()> leader_;
  std::array<ControllerConnection, 3> channels_;
  int64_t retry_deadline_us_ = INT64_MAX;  // see stop_retrying_after()
  runtime::StopToken stop_;
};

}  // namespace moldau::quorum
