// `.moldau_state`: small facts that change rarely, one `KEY VALUE` per line in a sidecar file (base/sidecar.h).
//
// A log directory and the metadata log's directory each have one. The file is replaced atomically; callers must not
// write the same directory's file concurrently. A corrupt file counts as empty.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/sidecar.h"
#include "runtime/file.h"

namespace moldau::storage {

// Returns the value, or null if it is not set.
[[nodiscard]] runtime::task<runtime::io_result<std::optional<std::string>>> read_state(runtime::FileSystem& files,
                                                                                       std::string directory,
                                                                                       StateKey key);
// Durably sets the value, which has no newline. Null removes it.
[[nodiscard]] runtime::task<runtime::io_result<>> write_state(runtime::FileSystem& files, std::string directory,
                                                              StateKey key, std::optional<std::string> value);

}  // namespace moldau::storage
