// BrokerConnection: one Kafka protocol connection to one broker.
//
// Handles framing, correlation ids, TLS, SASL with re-authentication, the ApiVersions handshake (KIP-511), and multiple
// in-flight requests, each with a deadline. Requests are sent in call order, and responses arrive in the same order.
// After a response with a throttle time, the next request is delayed by that time (KIP-219). Any failure closes the
// connection, including a timeout, because later responses cannot overtake the missing response. All pending calls then
// fail, and the owner opens a new connection. BrokerConnection does not retry requests or track topic metadata.
//
// Use a connection from one shard only. `open` spawns the reader task in the caller's scope; close the connection
// before joining that scope.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/call.h"
#include "client/error.h"
#include "client/security.h"
#include "protocol/api_table.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/writer.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::client {

struct ConnectionOptions {
  std::string client_id = "moldau";
  int64_t connect_timeout_ms = 10'000;
  int64_t request_timeout_ms = 30'000;
  int max_in_flight = 5;  // further calls wait for a free slot
  uint32_t response_max_bytes = 256U << 20;
  SecurityPtr security = nullptr;  // null means PLAINTEXT
  // Whether to probe for the expected security protocol when a listener rejects this client. Costs one or two extra
  // connections.
  bool probe_security_protocol = false;
  bool is_node = false;  // the connection is a node's own; see protocol/node_identity.h
  // If set, any other node refuses the connection (KIP-1242). Apache Kafka before 4.4 cannot be asked.
  struct Identity {
    std::string cluster_id;
    int32_t node_id = -1;
  };
  std::optional<Identity> expected_node = {};
};

class BrokerConnection : public std::enable_shared_from_this<BrokerConnection> {
 public:
  // Connects, negotiates API versions, and authenticates if SASL is configured.
  static task<client_result<std::shared_ptr<BrokerConnection>>> open(runtime::Environment& environment,
                                                                     runtime::Scope& scope, runtime::Address address,
                                                                     ConnectionOptions options = {});

  BrokerConnection(std::unique_ptr<runtime::Connection> connection, ConnectionOptions options);
  ~BrokerConnection();

  // Sends `request` in the highest version that both sides support, up to `max_version`, and waits for the response.
  // `extra_timeout_ms` is added to the request timeout, for requests that the broker may delay.
  template <class Response>
  Call<Response> call(AnyRequest request, int64_t extra_timeout_ms = 0, int16_t max_version = INT16_MAX) {
    return Call<Response>(exchange(std::move(request), extra_timeout_ms, max_version));
  }
  // Like call(), but returns the undecoded response.
  task<client_result<RawResponse>> exchange(AnyRequest request, int64_t extra_timeout_ms, int16_t max_version);

  // Sends a request that has no response (Produce with acks=0).
  task<client_result<>> send_without_response(AnyRequest request, int16_t max_version = INT16_MAX);

  // Returns the highest API version that both client and broker support, or UNSUPPORTED_VERSION if there is none.
  [[nodiscard]] client_result<int16_t> choose_version(protocol::ApiKey key, protocol::VersionRange client_versions,
                                                      int16_t max_version = INT16_MAX) const;

  // Closes the connection; pending calls fail with `disconnected`. Idempotent.
  void close();
  [[nodiscard]] bool is_open() const { return !close_error_.has_value(); }
  [[nodiscard]] const std::string& address() const { return address_; }
  // The address passed to open(), which may contain an unresolved host name.
  [[nodiscard]] const runtime::Address& peer() const { return peer_; }
  [[nodiscard]] bool uses_tls() const { return options_.security != nullptr && options_.security->tls != nullptr; }
  // Whether the broker has responded to any request besides the initial ApiVersions, which needs no authentication.
  [[nodiscard]] bool has_responded() const { return has_responded_; }
  // The broker's ApiVersions response.
  [[nodiscard]] const protocol::ApiVersionsResponse& api_versions() const { return api_versions_; }

 private:
  struct InFlightRequest;  // a call awaiting its response; stored in that call's coroutine frame

  friend RawResponse;
  client_result<Bytes> request_frame(const AnyRequest& request, int16_t version);
  Error on_decode_error(protocol::ApiKey key, const protocol::DecodeError& error);

  task<client_result<>> negotiate_api_versions();
  task<client_result<Bytes>> exchange_frame(Bytes frame, int64_t extra_timeout_ms);
  task<client_result<>> send(Bytes frame);
  task<void> read_responses();
  task<client_result<Bytes>> read_frame();
  task<runtime::io_result<size_t>> read_some(MutableByteView into);
  void close_with_error(Error error);
  task<client_result<>> log_in();
  [[nodiscard]] bool must_wait() const;
  task<void> await_throttle_and_login();  // needs `write_mutex_`

  std::unique_ptr<runtime::Connection> connection_;
  ConnectionOptions options_;
  runtime::Address peer_;
  std::string address_;  // `peer_` as a string
  protocol::ApiVersionsResponse api_versions_;
  std::map<int16_t, protocol::VersionRange> supported_versions_;
  Bytes input_ = Bytes(8 << 10);
  ByteView unread_;  // the unread part of `input_`
  int32_t next_correlation_id_ = 0;
  std::deque<InFlightRequest*> in_flight_;  // in send order
  runtime::Signal slot_free_;
  runtime::Mutex write_mutex_;
  std::optional<Error> close_error_;  // set once the connection is closed
  int64_t throttled_until_us_ = 0;
  bool has_responded_ = false;
  runtime::Environment* environment_ = nullptr;
  int64_t reauthenticate_us_ = INT64_MAX;
};

}  // namespace moldau::client
