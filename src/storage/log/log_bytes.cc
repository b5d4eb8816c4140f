#include "storage/log/log_bytes.h"

namespace moldau::storage {

runtime::task<storage::log_result<>> read_log_bytes(storage::Log& log, Offset from, uint32_t max_bytes, Bytes& into) {
  into.clear();
  MOLDAU_CO_TRY(const storage::ReadInfo read,
                co_await log.read(from, max_bytes, true, storage::ReadIsolation::log_end));
  if (!read.file) co_return storage::log_result<>{};
  into.resize(read.size_bytes);
  const auto bytes_read = co_await read.file->read_at(read.position, into);
  if (!bytes_read) co_return fail(storage::Error(bytes_read.error()));
  if (*bytes_read < into.size())
    co_return fail(Error(protocol::ErrorCode::corrupt_message,
                         fmt::format("{} is shorter than expected: end of file at position {}", read.file->path(),
                                     read.position + *bytes_read)));
  co_return storage::log_result<>{};
}

}  // namespace moldau::storage
