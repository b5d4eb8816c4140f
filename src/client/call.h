// Type-erased requests and responses for calls to a broker.
//
// Type erasure lets one coroutine serve every API. A coroutine per API would make up a third of this library's code
// size and compile time.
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
struct Answer {
  protocol::ApiKey key{};
  int16_t version = 0;
  Bytes frame;
  std::shared_ptr<BrokerConnection> from;

  // The bytes after the response header. Empty, which is never a valid body, if the header is truncated.
  [[nodiscard]] ByteView body() const;
  // Closes the connection, because its responses can no longer be trusted, and returns the error.
  [[nodiscard]] Error not_understood(const protocol::DecodeError& error) const;
  // Delays further requests on this connection by the broker's throttle time (KIP-219).
  void pause(int32_t duration_ms) const;
};

// A decoded response. Records inside `message` are views into `frame`.
template <class Response>
struct Reply {
  Response message;
  int16_t version = 0;
  Bytes frame;
};

template <class Response>
client_result<Reply<Response>> decode_answer(client_result<Answer> answer) {
  if (!answer) return fail(std::move(answer).error());
  MOLDAU_ASSERT(answer->key == Response::api_key);
  client_result<Reply<Response>> reply;
  protocol::Reader reader(answer->body());
  read(reader, reply->message, answer->version);
  if (reader.failed()) return fail(answer->not_understood(reader.error()));
  if constexpr (requires { reply->message.throttle_time_ms; }) {
    if (reply->message.throttle_time_ms > 0) answer->pause(reply->message.throttle_time_ms);
  }
  reply->version = answer->version;
  reply->frame = std::move(answer->frame);  // moving the buffer keeps the views valid
  return reply;
}

// A pending call; `co_await` yields a client_result<DecodedResponse<Response>>. Like a task, it is lazy and can be
// awaited only once.
template <class Response>
class [[nodiscard]] Call {
 public:
  explicit Call(task<client_result<Answer>> exchange) : exchange_(std::move(exchange)) {}

  auto operator co_await() && { return Awaiter{std::move(exchange_).operator co_await()}; }

 private:
  using Exchange = task<client_result<Answer>>;
  using ExchangeAwaiter = decltype(std::declval<Exchange>().operator co_await());
  struct Awaiter : ExchangeAwaiter {
    client_result<Reply<Response>> await_resume() { return decode_answer<Response>(ExchangeAwaiter::await_resume()); }
  };

  Exchange exchange_;
};

}  // namespace moldau::client
