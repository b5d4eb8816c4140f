// A broker's connections to the other brokers, on the inter-broker listener. All of them are opened here, and so have
// one identity, which needs only ClusterAction and has no quota (docs/internals/access.md).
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

namespace moldau::replicas {

// Where the other brokers are, and how to connect to them. Usable on any shard.
struct Peers {
  runtime::Environment& environment;
  std::function<std::optional<runtime::Address>(int32_t broker)> address_of;  // null if unknown
  client::ConnectionOptions options;
  std::function<std::string()> cluster_id = nullptr;  // if set, a connection fails unless it reaches the right broker
  std::function<void(int32_t broker)> on_connect_failure = nullptr;  // called by PeerConnections

  // `request_timeout_ms` defaults to request.timeout.ms.
  [[nodiscard]] static Peers of(const Replicas& replicas, std::optional<int64_t> request_timeout_ms = {});
  // Opens a connection that only the caller uses. Close it before joining `scope`.
  [[nodiscard]] runtime::task<client::client_result<std::shared_ptr<client::BrokerConnection>>> open(
      runtime::Scope& scope, int32_t broker) const;
};

// Keeps one connection for each broker and shard. A broker serves a connection's requests in order, so requests that
// must not wait for each other need separate objects. Call stop() before destroying it.
class PeerConnections {
 public:
  explicit PeerConnections(Peers peers);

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
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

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

  const Peers peers_;
  runtime::PerShard<Connections> connections_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::replicas
