#include "runtime/io_error.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace moldau::runtime {

IoError::IoError() = default;
IoError::IoError(int number, std::string_view failed_operation, std::string path_or_address)
    : error_number(number), operation(failed_operation), subject(std::move(path_or_address)) {}
IoError::IoError(const IoError&) = default;
IoError::IoError(IoError&&) noexcept = default;
IoError& IoError::operator=(const IoError&) = default;
IoError& IoError::operator=(IoError&&) noexcept = default;
IoError::~IoError() = default;

std::string IoError::message() const {
  return fmt::format("cannot {} {}: {}", operation, subject, strerror(error_number));
}

bool IoError::is_resource_exhausted() const {
  if (operation.contains("sync")) return false;
  return error_number == EMFILE || error_number == ENFILE || error_number == ENOMEM || error_number == ENOBUFS ||
         error_number == EAGAIN;
}

}  // namespace moldau::runtime
