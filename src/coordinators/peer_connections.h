// PeerConnections: the coordinators' inter-broker connections, one per broker and shard.
//
// Call stop() before destroying this object.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "client/connection.h"
#include "client/wrong_peer_detector.h"
#include "protocol/error_code.h"
#include "replicas/replicas.h"
#include "runtime/keyed_mutex.h"
#include "runtime/per_shard.h"

namespace moldau::coordinators {

class PeerConnections {
 public:
  PeerConnections(const replicas::Replicas& replicas, client::ConnectionOptions options);

  // Sends a request to a broker and returns the response or an error message. For `extra_timeout_ms`, see
  // client::BrokerConnection::call.
  template <class Response>
  [[nodiscard]] runtime::task<result<Response, std::string>> send(int32_t broker, client::AnyRequest request,
                                                                  int64_t extra_timeout_ms = 0) {
    MOLDAU_CO_TRY(const std::shared_ptr<client::BrokerConnection> connection, co_await connect(broker));
    auto response = co_await connection->call<Response>(std::move(request), extra_timeout_ms);
    if (!response) co_return fail(response.error().message);
    co_return std::move(response->message);
  }
  // Returns the connection to a broker, opening it if necessary, or an error message. Use instead of send() if the
  // caller must know whether its request was sent, or needs the record batches of a response.
  [[nodiscard]] runtime::task<result<std::shared_ptr<client::BrokerConnection>, std::string>> connect(int32_t broker);
  // Records a per-partition or per-key error code from this broker. After repeated not-leader or not-coordinator
  // errors, the next request reconnects, in case the connection leads to the wrong node.
  void record_result(int32_t broker, protocol::ErrorCode error);
  // Closes the connections. In-flight and later requests fail.
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct Peer {
    std::shared_ptr<client::BrokerConnection> connection;
    client::WrongPeerDetector wrong_peer;
  };
  struct Connections {
    std::map<std::string, Peer> by_address;
    runtime::KeyedMutex<int32_t> connecting;
    runtime::Scope tasks;
  };

  const replicas::Replicas& replicas_;
  client::ConnectionOptions options_;
  runtime::PerShard<Connections> connections_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
