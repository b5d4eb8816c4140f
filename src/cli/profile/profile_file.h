// The contents of a profile: how they are written, and what of them may be shown.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "client/error.h"
#include "metadata/config/config_map.h"

namespace moldau::cli {

// Formats UTF-8 keys and values in ASCII, as Java's Properties.load reads them.
[[nodiscard]] std::string properties_text(const metadata::ConfigMap& properties);

// Returns "(hidden)" unless the key is known to hold no secret. URLs lose their credentials and query.
[[nodiscard]] std::string displayed_value(std::string_view key, std::string_view value);

// Atomically replaces the file with one that only its owner can read. Creates missing directories.
[[nodiscard]] client::client_result<> write_private_file(const std::filesystem::path& path, std::string_view text);

}  // namespace moldau::cli
