// BrokerConnection: one connection to one broker, as Kafka's protocol uses it.
//
// Frames, correlation ids, the ApiVersions handshake (KIP-511), several requests in flight, a deadline for
// each. Requests go out in the order of their calls and are answered in that order. After an answer with a throttle
// time, the next request waits for so long (KIP-219). The first failure of any kind (a timeout too: later answers would
// queue behind the missing one) ends the connection; every call under way then fails and the owner opens another. It
// does not retry, know topics or authenticate.
//
// One shard. `open` hands the reading task to the caller's scope; close the connection before joining that
// scope.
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
  int max_in_flight = 5;  // further calls wait for their turn
  uint32_t response_max_bytes = 256U << 20;
  SecurityPtr security = nullptr;  // null: plain text, and no authentication
  // Whether to find out, when a listener refuses this client, which security protocol it expects. Takes another
  // connection or two.
  bool examines_refusals = false;
};

class BrokerConnection : public std::enable_shared_from_this<BrokerConnection> {
 public:
  // Connects and asks for the broker's versions.
  static task<client_result<std::shared_ptr<BrokerConnection>>> open(runtime::Environment& environment,
                                                                     runtime::Scope& scope, runtime::Address address,
                                                                     ConnectionOptions options = {});

  BrokerConnection(std::unique_ptr<runtime::Connection> connection, ConnectionOptions options);
  ~BrokerConnection();

  // Sends `request` in the highest version that both sides have (and that is at most `max_version`) and waits
  // for its answer. `extra_timeout_ms` comes on top of the request timeout, for requests that wait at the
  // broker.
  template <class Response>
  Call<Response> call(AnyRequest request, int64_t extra_timeout_ms = 0, int16_t max_version = INT16_MAX) {
    return Call<Response>(exchange(std::move(request), extra_timeout_ms, max_version));
  }
  // The same, with the answer not decoded yet.
  task<client_result<Answer>> exchange(AnyRequest request, int64_t extra_timeout_ms, int16_t max_version);

  // Sends a request that has no answer (Produce with acks=0).
  task<client_result<>> send_only(AnyRequest request, int16_t max_version = INT16_MAX);

  // The highest common version, or why there is none.
  [[nodiscard]] client_result<int16_t> choose_version(protocol::ApiKey key, protocol::VersionRange ours,
                                                      int16_t max_version = INT16_MAX) const;

  // Ends the connection; calls under way fail with `disconnected`. May be called twice.
  void close();
  [[nodiscard]] bool is_open() const { return !broken_.has_value(); }
  [[nodiscard]] const std::string& address() const { return address_; }
  // As it was asked for, by name perhaps.
  [[nodiscard]] const runtime::Address& peer() const { return peer_; }
  [[nodiscard]] bool uses_tls() const { return options_.security != nullptr && options_.security->tls != nullptr; }
  // Whether it has answered any request but the first, ApiVersions, which needs no login.
  [[nodiscard]] bool has_served() const { return has_served_; }
  // What the broker offers, as it said so.
  [[nodiscard]] const protocol::ApiVersionsResponse& api_versions() const { return api_versions_; }

 private:
  struct Pending;  // a call that waits for its answer; lives in that call's frame

  friend Answer;
  client_result<Bytes> request_frame(const AnyRequest& request, int16_t version);
  Error not_understood(protocol::ApiKey key, const protocol::DecodeError& error);

  task<client_result<>> negotiate();
  task<client_result<Bytes>> exchange_frame(Bytes frame, int64_t extra_timeout_ms);
  task<client_result<>> send(Bytes frame);
  task<void> read_answers();
  task<client_result<Bytes>> read_frame();
  task<runtime::io_result<size_t>> read_some(MutableByteView into);
  void break_off(Error error);
  void limit_login(int64_t lifetime_ms);

  std::unique_ptr<runtime::Connection> connection_;
  ConnectionOptions options_;
  runtime::Address peer_;
  std::string address_;  // the same as text
  protocol::ApiVersionsResponse api_versions_;
  std::map<int16_t, protocol::VersionRange> offered_;
  Bytes input_ = Bytes(8 << 10);
  ByteView unread_;  // of `input_`
  int32_t next_correlation_id_ = 0;
  std::deque<Pending*> in_flight_;  // in the order in which they were sent
  runtime::Signal slot_free_;
  runtime::Mutex writing_;
  std::optional<Error> broken_;  // why the connection is over
  int64_t paused_until_us_ = 0;
  bool has_served_ = false;
  bool is_login_ending_ = false;
  runtime::TimerId login_timer_ = runtime::no_timer;
};

}  // namespace moldau::client
