// Sets the error code and error message of a response or one of its entries.
#pragma once

#include <string>

#include "protocol/error_code.h"

namespace moldau::broker {

template <class Answer>
void set_error(Answer& answer, protocol::ErrorCode error, std::string reason) {
  answer.error_code = error;
  answer.error_message = std::move(reason);
}

// Uses Kafka's default message for the error code.
template <class Answer>
void set_error(Answer& answer, protocol::ErrorCode error) {
  set_error(answer, error, std::string(protocol::error_message(error)));
}

}  // namespace moldau::broker
