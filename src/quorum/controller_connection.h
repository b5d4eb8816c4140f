// ControllerConnection: a connection to the controller of another node. It is opened when it is first needed, and anew
// after a failure or for another server.
//
// Lives on the quorum's shard.
#pragma once

#include <memory>

#include "client/connection.h"
#include "raft/observer.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::quorum {

class ControllerConnection {
 public:
  ControllerConnection(runtime::Environment& environment, client::ConnectionOptions options)
      : environment_(environment), options_(std::move(options)) {}

  using Opened = client::client_result<std::shared_ptr<client::BrokerConnection>>;
  [[nodiscard]] runtime::task<Opened> to(raft::Server server);
  // Closes the connection, because it may have reached another node than was meant: names and addresses change.
  void drop();

  // Ends it for good, with all calls under way. join() returns once nothing of it is left.
  void close();
  [[nodiscard]] runtime::task<void> join();

 private:
  runtime::Environment& environment_;
  client::ConnectionOptions options_;
  std::shared_ptr<client::BrokerConnection> connection_;
  raft::Server server_;
  runtime::Mutex connecting_;
  bool is_closed_ = false;
  runtime::Scope reader_;
};

}  // namespace moldau::quorum
