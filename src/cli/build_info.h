// Which sources this program was built from, and how. cmake/build_info.cmake defines the values.
#pragma once

#include <fmt/format.h>

#include <string>

#include "base/version.h"

namespace moldau::cli {

// Eight hexadecimal digits, followed by "-modified" if the sources differ from that commit; or "unknown".
extern const char* const build_commit;
// The name of the CMake preset, such as "package" or "dev"; without one, the CMake build type.
extern const char* const build_kind;

// For example, "moldau 1.0.0 (commit 57de07b4, package build)".
inline std::string describe_build() {
  return fmt::format("moldau {} (commit {}, {} build)", program_version, build_commit, build_kind);
}

}  // namespace moldau::cli
