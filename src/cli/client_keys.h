// The settings of Kafka's clients, to find misspelt ones in a file for --command-config.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::cli {

// Says what is wrong with a key that no client of Kafka 4.4 has; nothing for the others, even if they have no effect
// here.
[[nodiscard]] std::optional<std::string> find_fault_with_client_key(std::string_view key);

}  // namespace moldau::cli
