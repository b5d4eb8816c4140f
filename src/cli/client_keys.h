// Kafka's client config keys, used to detect misspellings in a --command-config file.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::cli {

// Returns a warning for a key that neither a Kafka 4.4 client nor a schema registry client defines. Returns nullopt for
// known keys, even if the `moldau` CLI ignores them.
[[nodiscard]] std::optional<std::string> check_client_key(std::string_view key);

}  // namespace moldau::cli
