// Loads the stores configured by ssl.keystore.* and ssl.truststore.*, from files or inline PEM (KIP-651). Errors
// include the config key, the file and how to fix the problem.
#pragma once

#include <optional>
#include <string>

#include "runtime/environment.h"
#include "security/tls/identity.h"
#include "security/tls/settings.h"

namespace moldau::tls {

constexpr uint64_t max_store_bytes = 16 << 20;

// Returns nullopt if no keystore is configured.
[[nodiscard]] runtime::task<result<std::optional<Identity>, std::string>> load_identity(
    runtime::Environment& environment, const Settings& settings);
// Returns the trusted certificates; empty if no truststore is configured, in which case the system's trusted CAs apply.
[[nodiscard]] runtime::task<result<Certificates, std::string>> load_truststore(runtime::Environment& environment,
                                                                               const Settings& settings);

// Replaces the configs of both stores in `configs` with inline PEM, so that they work on a machine without the files.
// The key is not encrypted.
[[nodiscard]] runtime::task<result<void, std::string>> inline_stores(runtime::Environment& environment,
                                                                     Settings::Map& configs);

}  // namespace moldau::tls
