// ControllerConnection: a connection to a remote controller. It is opened lazily, and reopened after a failure or when
// the target server changes.
//
// Runs on the quorum shard.
#pragma once

#include <memory>

#include "client/connection.h"
#include "quorum/raft/observer.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::quorum {

class ControllerConnection {
 public:
  ControllerConnection(runtime::Environment& environment, client::ConnectionOptions options)
      : environment_(environment), options_(std::move(options)) {}

  using ConnectResult = client::client_result<std::shared_ptr<client::BrokerConnection>>;
  [[nodiscard]] runtime::task<ConnectResult> connect_to(raft::Server server);
  // Closes the current connection so that the next call reconnects. Use when the connection may lead to the wrong node,
  // since DNS records and addresses can change.
  void disconnect();

  // Closes the connection permanently and fails in-flight calls. join() waits for the connection's background tasks.
  void close();
  [[nodiscard]] runtime::task<void> join();

 private:
  runtime::Environment& environment_;
  client::ConnectionOptions options_;
  std::shared_ptr<client::BrokerConnection> connection_;
  raft::Server server_;
  runtime::Mutex connect_mutex_;
  bool is_closed_ = false;
  runtime::Scope reader_tasks_;
};

}  // namespace moldau::quorum
