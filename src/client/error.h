// Client errors, with actionable messages.
//
// `message` describes the failure and `advice` the next step. Both carry their own context, such as the broker or
// topic. `code` is the error code in the broker's response, if there was one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "protocol/error_code.h"
#include "runtime/io_error.h"

namespace moldau::client {

struct Error {
  enum class Kind : uint8_t {
    cannot_connect,  // no broker could be reached
    disconnected,    // the connection closed with the request in flight; the outcome is unknown
    timed_out,       // no response within the request timeout; the outcome is unknown
    malformed,       // the response violates the Kafka protocol
    unsupported,     // client and broker have no version of this API in common
    server,          // the broker returned `code`
    invalid,         // the caller's request is invalid and cannot be sent
  };
  Kind kind = Kind::invalid;
  protocol::ErrorCode code = protocol::ErrorCode::none;
  std::string message;
  std::string advice;

  // The message, followed by the advice, if any, on a separate line.
  [[nodiscard]] std::string to_string() const;
};

template <class T = void>
using client_result = result<T, Error>;

// Builds the error for an error code that a broker returned. `subject` prefixes the message ("topic orders", "orders-3
// at 127.0.0.1:9092"); `detail` is the broker's error message.
[[nodiscard]] Error server_error(protocol::ErrorCode code, std::string_view subject, std::string_view detail = {});

// Whether the same request may succeed later, possibly on another broker. Matches Kafka's RetriableException, except
// for UNKNOWN_TOPIC_OR_PARTITION.
[[nodiscard]] bool should_retry(const Error& error);
[[nodiscard]] bool should_retry(protocol::ErrorCode code);
// Whether cached metadata must be invalidated before retrying.
[[nodiscard]] bool needs_metadata_refresh(protocol::ErrorCode code);

}  // namespace moldau::client
