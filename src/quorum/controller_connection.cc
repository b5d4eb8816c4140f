#include "quorum/controller_connection.h"

#include <utility>

namespace moldau::quorum {

using client::BrokerConnection;
using runtime::task;

task<ControllerConnection::ConnectResult> ControllerConnection::connect_to(raft::Server server) {
  const runtime::Mutex::Guard guard = co_await connect_mutex_.lock();
  if (is_closed_)
    co_return fail(client::Error{.kind = client::Error::Kind::cannot_connect, .message = "the node is shutting down"});
  if (connection_ != nullptr && connection_->is_open() && server_ == server) co_return connection_;
  if (connection_ != nullptr) std::exchange(connection_, nullptr)->close();
  options_.is_node = true;
  auto opened = co_await BrokerConnection::open(environment_, reader_tasks_, {server.host, server.port}, options_);
  if (!opened) co_return fail(std::move(opened).error());
  connection_ = *opened;
  server_ = std::move(server);
  if (is_closed_) connection_->close();
  co_return connection_;
}

void ControllerConnection::disconnect() {
  if (connection_ != nullptr) connection_->close();
}

void ControllerConnection::close() {
  is_closed_ = true;
  if (connection_ != nullptr) connection_->close();
}

task<void> ControllerConnection::join() {
  const runtime::Mutex::Guard guard = co_await connect_mutex_.lock();
  co_await reader_tasks_.join();
}

}  // namespace moldau::quorum
