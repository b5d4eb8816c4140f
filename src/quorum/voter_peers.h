// VoterPeers: this voter's connections to other controllers, keyed by node ID.
//
// Runs on the quorum shard.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "quorum/controller_connection.h"

namespace moldau::quorum {

class VoterPeers {
 public:
  VoterPeers(runtime::Environment& environment, int32_t local_id, int64_t request_timeout_ms,
             client::SecurityPtr security)
      : environment_(environment),
        local_id_(local_id),
        request_timeout_ms_(request_timeout_ms),
        security_(std::move(security)) {}

  // Returns null if the server is unreachable.
  [[nodiscard]] runtime::task<std::shared_ptr<client::BrokerConnection>> connect(raft::Server server);
  // Returns null if there is no response.
  template <class Response>
  [[nodiscard]] runtime::task<std::optional<Response>> call(raft::Server server, client::AnyRequest request) {
    const std::shared_ptr<client::BrokerConnection> connection = co_await connect(std::move(server));
    if (connection == nullptr) co_return std::nullopt;
    auto response = co_await connection->template call<Response>(std::move(request));
    if (!response) co_return std::nullopt;
    co_return std::move(response->message);
  }
  // Closes the connection to `node`, so that the next call reconnects. See ControllerConnection::disconnect.
  void disconnect(int32_t node) {
    if (const auto found = peers_.find(node); found != peers_.end()) found->second.disconnect();
  }

  [[nodiscard]] runtime::task<void> stop();

 private:
  runtime::Environment& environment_;
  int32_t local_id_;
  int64_t request_timeout_ms_;
  client::SecurityPtr security_;
  std::map<int32_t, ControllerConnection> peers_;
  bool stopping_ = false;
};

}  // namespace moldau::quorum
