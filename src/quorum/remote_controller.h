// RemoteController: sends this broker's requests to the active controller, and finds it again when it has moved.
//
// Lives on the quorum's shard. Heartbeats, changes of the ISR and clients' requests have a connection each, so that a
// slow request delays no heartbeat.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "quorum/controller_connection.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::quorum {

struct RemoteControllerOptions {
  int32_t node_id = -1;
  int64_t connect_timeout_ms = 2000;
  int64_t request_timeout_ms = 4500;  // for one try; below the broker's session timeout
  int64_t retry_timeout_ms = 30'000;  // request.timeout.ms: for all tries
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
        lanes_{lane(environment), lane(environment), lane(environment)} {}

  [[nodiscard]] std::optional<raft::Server> leader() const { return leader_(); }

  // Returns the first answer for which `is_from_leader` is true, or the last failure after the retry timeout. The
  // request may have taken effect even then.
  using IsFromLeader = std::function<bool(const client::Answer&)>;
  [[nodiscard]] runtime::task<client::client_result<client::Answer>> exchange(client::AnyRequest request,
                                                                              int16_t max_version,
                                                                              IsFromLeader is_from_leader);
  // From now on, all requests together wait no longer than this for an answer.
  void limit_wait(int64_t wait_ms);
  // Fails all requests under way, and later ones.
  [[nodiscard]] runtime::task<void> stop();

 private:
  [[nodiscard]] ControllerConnection lane(runtime::Environment& environment) const {
    return {environment,
            {.client_id = std::to_string(options_.node_id),
             .connect_timeout_ms = options_.connect_timeout_ms,
             .request_timeout_ms = options_.request_timeout_ms,
             .security = options_.security}};
  }
  [[nodiscard]] ControllerConnection& lane_of(protocol::ApiKey key);
  [[nodiscard]] runtime::task<ControllerConnection::Opened> connect(ControllerConnection& lane);

  RemoteControllerOptions options_;
  std::function<std::optional<raft::Server>()> leader_;
  std::array<ControllerConnection, 3> lanes_;
  runtime::Signal stop_asked_;
  int64_t last_try_us_ = INT64_MAX;  // see limit_wait()
  bool stopping_ = false;
};

}  // namespace moldau::quorum
