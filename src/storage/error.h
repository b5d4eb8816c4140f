// storage::Error: the error of a failed log operation. Holds a Kafka error code, a message and, for a rejected batch,
// the offending records.
#pragma once

#include <fmt/format.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "protocol/batch_validation.h"
#include "protocol/error_code.h"
#include "runtime/io_error.h"

namespace moldau::storage {

using protocol::RecordError;

struct Error {
  Error(protocol::ErrorCode with_code, std::string with_message, std::vector<RecordError> with_record_errors = {})
      : code(with_code), message(std::move(with_message)), record_errors(std::move(with_record_errors)) {}
  Error(protocol::BatchRejection rejected)  // NOLINT(google-explicit-constructor)
      : code(rejected.code), message(std::move(rejected.message)), record_errors(std::move(rejected.record_errors)) {}
  // Maps an I/O error to kafka_storage_error. Implicit, so that MOLDAU_CO_TRY converts it.
  Error(const runtime::IoError& io)  // NOLINT(google-explicit-constructor)
      : code(protocol::ErrorCode::kafka_storage_error),
        message(io.message()),
        io_error_number(io.error_number),
        is_shortage(io.is_shortage()) {}

  protocol::ErrorCode code;
  std::string message;
  std::vector<RecordError> record_errors;
  int io_error_number = 0;   // the underlying errno; 0 if not an I/O error
  bool is_shortage = false;  // runtime::IoError::is_shortage()

  [[nodiscard]] bool is_full_disk() const { return io_error_number == ENOSPC || io_error_number == EDQUOT; }
  // Whether the disk is healthy and a retry may succeed.
  [[nodiscard]] bool may_pass() const { return is_shortage || is_full_disk(); }
};

template <class T = void>
using log_result = result<T, Error>;

}  // namespace moldau::storage
