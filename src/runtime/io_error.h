// An I/O error: the operation that failed, its file or address, and the errno value.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace moldau::runtime {

// Every io_result embeds an IoError, so the copy and move operations and the destructor of IoError are defined out of
// line. When inlined, they accounted for a tenth of the file-handling code size.
struct IoError {
  IoError();
  IoError(int number, std::string_view failed_operation, std::string path_or_address);
  IoError(const IoError&);
  IoError(IoError&&) noexcept;
  IoError& operator=(const IoError&);
  IoError& operator=(IoError&&) noexcept;
  ~IoError();

  int error_number = 0;   // ENOSPC, EIO, ENOENT, ECONNRESET, ECANCELED (closed locally), ...
  std::string operation;  // "open", "write", "fsync", "connect", ...
  std::string subject;    // path or address

  // Formats the error, as in "cannot fsync /data/t-0/x.log: Input/output error".
  [[nodiscard]] std::string message() const;
  // Whether the call had no effect because file descriptors or memory ran out. This does not indicate a disk failure,
  // and a retry may succeed. Always false for a flush, where any error means data loss.
  [[nodiscard]] bool is_resource_exhausted() const;
  friend bool operator==(const IoError&, const IoError&) = default;
};

template <class T = void>
using io_result = result<T, IoError>;

}  // namespace moldau::runtime
