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
  Error(protocol::ErrorCode error_code, std::string error_message, std::vector<RecordError> errors = {})
      : code(error_code), message(std::move(error_message)), record_errors(std::move(errors)) {}
  Error(protocol::BatchRejection rejection)  // NOLINT(google-explicit-constructor)
      : code(rejection.code),
        message(std::move(rejection.message)),
        record_errors(std::move(rejection.record_errors)) {}
  // Maps an I/O error to kafka_storage_error. Implicit, so that MOLDAU_CO_TRY converts it.
  Error(const runtime::IoError& io)  // NOLINT(google-explicit-constructor)
      : code(protocol::ErrorCode::kafka_storage_error),
        message(io.message()),
        io_error_number(io.error_number),
        is_resource_exhausted(io.is_resource_exhausted()) {}

  protocol::ErrorCode code;
  std::string message;
  std::vector<RecordError> record_errors;
  int io_error_number = 0;             // the underlying errno; 0 if not an I/O error
  bool is_resource_exhausted = false;  // runtime::IoError::is_resource_exhausted()

  [[nodiscard]] bool is_disk_full() const { return io_error_number == ENOSPC || io_error_number == EDQUOT; }
  // Whether the disk is healthy and a retry may succeed.
  [[nodiscard]] bool is_transient() const { return is_resource_exhausted || is_disk_full(); }
};

template <class T = void>
using log_result = result<T, Error>;

}  // namespace moldau::storage
