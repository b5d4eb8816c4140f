// An error in a response: Kafka's error code and a message.
#pragma once

#include <string>

#include "protocol/error_code.h"

namespace moldau::metadata {

struct ApiError {
  protocol::ErrorCode code = protocol::ErrorCode::none;
  std::string message;

  [[nodiscard]] bool is_none() const { return code == protocol::ErrorCode::none; }
  friend bool operator==(const ApiError&, const ApiError&) = default;
};

// An error with Kafka's default message for the code.
[[nodiscard]] inline ApiError default_error(protocol::ErrorCode code) {
  return {code, std::string(protocol::error_message(code))};
}

[[nodiscard]] inline ApiError invalid_config(std::string message) {
  return {protocol::ErrorCode::invalid_config, std::move(message)};
}

[[nodiscard]] inline ApiError invalid_request(std::string message) {
  return {protocol::ErrorCode::invalid_request, std::move(message)};
}

}  // namespace moldau::metadata
