// Warnings about TLS listener settings that are valid but probably unintended.
#pragma once

#include <string>
#include <vector>

#include "security/tls/identity.h"
#include "security/tls/settings.h"

namespace moldau::tls {

// Each warning includes the config key and how to fix it. `trusted` is empty if no truststore is configured.
[[nodiscard]] std::vector<std::string> config_warnings(const Settings& settings, const Identity& identity,
                                                       const Certificates& trusted);

}  // namespace moldau::tls
