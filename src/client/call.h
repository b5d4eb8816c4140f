// Type-erased requests and responses for calls to a broker.
//
// Type erasure lets one coroutine serve every API. Instantiating a separate coroutine for each API would account for a
// third of this library's code size and compile time.
#pragma once

#include <coroutine>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "client/error.h"
#include "protocol/api_key.h"
#include "protocol/reader.h"
#include "protocol/version_range.h"
#include "protocol/writer.h"
#include "runtime/task.h"

namespace moldau::client {

using runtime::task;

class BrokerConnection;

// A request that can be encoded in any version that the broker supports. Copies share the message.
struct AnyRequest {
  template <class Request>
    requires requires { Request::api_key; }
  AnyRequest(Request request)  // NOLINT: implicit by design
      : key(Request::api_key),
        versions(Request::valid_versions),
        message(std::make_shared<const Request>(std::move(request))),
        write_message([](protocol::Writer& writer, const void* untyped, int16_t version) {
          write(writer, *static_cast<const Request*>(untyped), version);
        }) {}

  protocol::ApiKey key;
  protocol::VersionRange versions;
  std::shared_ptr<const void> message;
  void (*write_message)(protocol::Writer& writer, const void* message, int16_t version);
};

// An undecoded response frame and the connection it arrived on.
struct RawResponse {
  protocol::ApiKey key{};
  int16_t version = 0;
  Bytes frame;
  std::shared_ptr<BrokerConnection> connection;

  // Returns the response body, that is, the bytes after the header. If the header is truncated, the result is empty and
  // therefore fails to decode.
  [[nodiscard]] ByteView body() const;
  // Closes the connection, because its responses can no longer be trusted, and returns the error.
  [[nodiscard]] Error on_decode_error(const protocol::DecodeError& error) const;
  // Delays further requests on this connection by the broker's throttle time (KIP-219).
  void throttle(int32_t duration_ms) const;
};

// A decoded response. Records inside `message` are views into `frame`.
template <class Response>
struct DecodedResponse {
  Response message;
  int16_t version = 0;
  Bytes frame;
};

template <class Response>
client_result<DecodedResponse<Response>> decode_response(client_result<RawResponse> raw) {
  if (!raw) return fail(std::move(raw).error());
  MOLDAU_ASSERT(raw->key == Response::api_key);
  client_result<DecodedResponse<Response>> response;
  constexpr size_t max_weight_bytes = size_t{4} << 30;  // enough for millions of topics
  protocol::Reader reader(raw->body(), max_weight_bytes);
  read(reader, response->message, raw->version);
  if (reader.failed()) return fail(raw->on_decode_error(reader.error()));
  if constexpr (requires { response->message.throttle_time_ms; }) {
    if (response->message.throttle_time_ms > 0) raw->throttle(response->message.throttle_time_ms);
  }
  response->version = raw->version;
  response->frame = std::move(raw->frame);  // moving the buffer keeps the views valid
  return response;
}

// A pending call; `co_await` yields a client_result<DecodedResponse<Response>>. Like a task, it is lazy and can be
// awaited only once.
template <class Response>
class [[nodiscard]] Call {
 public:
  explicit Call(task<client_result<RawResponse>> exchange) : exchange_(std::move(exchange)) {}

  auto operator co_await() && { return Awaiter{std::move(exchange_).operator co_await()}; }

 private:
  using Exchange = task<client_result<RawResponse>>;
  using ExchangeAwaiter = decltype(std::declval<Exchange>().operator co_await());
  struct Awaiter : ExchangeAwaiter {
    client_result<DecodedResponse<Response>> await_resume() {
      return decode_response<Response>(ExchangeAwaiter::await_resume());
    }
  };

  Exchange exchange_;
};

}  // namespace moldau::client
