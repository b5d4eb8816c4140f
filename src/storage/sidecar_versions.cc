#include "storage/sidecar_versions.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/sidecar.h"
#include "storage/run_file.h"
#include "storage/seal.h"

namespace moldau::storage {

using runtime::task;

Error newer_sidecar_error(std::string_view path) {
  return {protocol::ErrorCode::kafka_storage_error,
          fmt::format("{} was written by a newer release of Moldau, in a format that this release cannot read. Nothing "
                      "was changed. Start this node with the newer release",
                      path)};
}

static task<log_result<>> check_version(runtime::FileSystem& files, std::string path) {
  const auto file = co_await runtime::read_file(files, path);
  if (!file) co_return log_result<>{};
  const size_t prefix_bytes = path.ends_with(run_file) ? std::min(flush_line_bytes, file->size()) : 0;
  if (!is_sidecar_too_new(as_text(*file).substr(prefix_bytes))) co_return log_result<>{};
  co_return fail(newer_sidecar_error(path));
}

task<log_result<>> check_sidecar_versions(runtime::FileSystem& files, std::string log_dir,
                                          std::span<const runtime::DirectoryEntry> entries,
                                          std::function<bool(const runtime::DirectoryEntry&)> filter) {
  for (const runtime::DirectoryEntry& entry : entries) {
    if (!filter(entry)) continue;
    const std::string path = fmt::format("{}/{}", log_dir, entry.name);
    if (entry.name.starts_with(".moldau_") && !entry.name.ends_with(".tmp")) {
      MOLDAU_CO_CHECK(co_await check_version(files, path));
    } else if (entry.is_directory && !entry.name.ends_with("-stray")) {
      for (const std::string_view name : {manifest_file, end_offset_file})
        MOLDAU_CO_CHECK(co_await check_version(files, fmt::format("{}/{}", path, name)));
      if (entry.name.starts_with("__cluster_metadata"))
        MOLDAU_CO_CHECK(co_await check_version(files, fmt::format("{}/{}", path, state_file)));
    }
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
