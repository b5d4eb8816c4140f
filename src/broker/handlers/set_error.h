// Sets the error code and error message of a response or one of its entries.
#pragma once

#include <string>

#include "protocol/error_code.h"

namespace moldau::broker {

template <class Response>
void set_error(Response& response, protocol::ErrorCode error, std::string reason) {
  response.error_code = error;
  response.error_message = std::move(reason);
}

// Uses Kafka's default message for the error code.
template <class Response>
void set_error(Response& response, protocol::ErrorCode error) {
  set_error(response, error, std::string(protocol::error_message(error)));
}

}  // namespace moldau::broker
