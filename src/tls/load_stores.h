// The stores that ssl.keystore.* and ssl.truststore.* name: files, or PEM in the settings themselves. Errors are
// sentences that name the key and the file, and say what to do.
#pragma once

#include <optional>
#include <string>

#include "runtime/environment.h"
#include "tls/identity.h"
#include "tls/settings.h"

namespace moldau::tls {

constexpr uint64_t store_bytes_max = 16 << 20;

// Nothing if the settings name no key store.
[[nodiscard]] runtime::task<result<std::optional<Identity>, std::string>> load_identity(
    runtime::Environment& environment, const Settings& settings);
// Empty if the settings name no trust store: then those count that the system trusts.
[[nodiscard]] runtime::task<result<Certificates, std::string>> load_trust(runtime::Environment& environment,
                                                                          const Settings& settings);

}  // namespace moldau::tls
