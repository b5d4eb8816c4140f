// One node of `moldau dev`, which is a child process of its supervisor.
#pragma once

#include <filesystem>

#include "cli/config_file.h"
#include "cli/exit_code.h"

namespace moldau::cli {

// Runs the node until a signal stops it. If the supervisor has gone, removes `directory` and exits.
[[nodiscard]] ExitCode run_dev_node(const std::filesystem::path& directory, int32_t node_id,
                                    const ConfigSource& source);

}  // namespace moldau::cli
