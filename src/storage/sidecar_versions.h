// Keeps a node from starting on sidecar files (base/sidecar.h) that only a newer release can read. It would take them
// for corrupt, and discard what they record.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

[[nodiscard]] Error newer_sidecar_error(std::string_view path);

// Reads the sidecar files of a log directory and of its subdirectories, and writes nothing. Fails with advice for the
// operator if one is too new. Ignores files that cannot be read, which their owners report.
[[nodiscard]] runtime::task<log_result<>> check_sidecar_versions(
    runtime::FileSystem& files, std::string log_dir, std::span<const runtime::DirectoryEntry> entries,
    std::function<bool(const runtime::DirectoryEntry&)> filter);

}  // namespace moldau::storage
