#include "storage/state_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

namespace moldau::storage {

using runtime::task;

using FileOrNull = runtime::io_result<std::optional<std::string>>;

static task<FileOrNull> read_if_present(runtime::FileSystem& files, std::string path) {
  const auto file = co_await runtime::read_file(files, std::move(path));
  if (file) co_return std::string(as_text(*file));
  co_return file.error().error_number == ENOENT ? FileOrNull(std::nullopt) : fail(file.error());
}

// A file of version 0 takes precedence: write_state() removes it, so an older release has run since.
task<FileOrNull> read_state(runtime::FileSystem& files, std::string directory, StateKey key) {
  std::optional<std::string> old;
  if (!key.old_file.empty()) {
    MOLDAU_CO_TRY(old, co_await read_if_present(files, fmt::format("{}/{}", directory, key.old_file)));
  }
  if (old) {
    std::string value(decode_sidecar("", *old).value_or(""));
    if (value.ends_with('\n')) value.pop_back();
    std::ranges::replace(value, '\n', ' ');
    co_return value;
  }
  MOLDAU_CO_TRY(const auto file, co_await read_if_present(files, fmt::format("{}/{}", directory, state_file)));
  co_return find_state(file.value_or(""), key);
}

task<runtime::io_result<>> write_state(runtime::FileSystem& files, std::string directory, StateKey key,
                                       std::optional<std::string> value) {
  const std::string path = fmt::format("{}/{}", directory, state_file);
  MOLDAU_CO_TRY(const auto file, co_await read_if_present(files, path));
  MOLDAU_CO_CHECK(
      co_await runtime::write_file_atomically(files, path, to_bytes(with_state(file.value_or(""), key, value))));
  if (key.old_file.empty()) co_return runtime::io_result<>{};
  const auto removed = co_await files.remove(fmt::format("{}/{}", directory, key.old_file));
  if (removed) co_return co_await files.sync_directory(directory);
  co_return removed.error().error_number == ENOENT ? runtime::io_result<>{} : removed;
}

}  // namespace moldau::storage
