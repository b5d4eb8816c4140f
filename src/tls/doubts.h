// What is allowed in the settings of a listener with TLS, but hardly meant so.
#pragma once

#include <string>
#include <vector>

#include "tls/identity.h"
#include "tls/settings.h"

namespace moldau::tls {

// A sentence for each doubt, which names the key and says what to do. `trusted` is empty if no trust store is set.
[[nodiscard]] std::vector<std::string> doubts_about(const Settings& settings, const Identity& identity,
                                                    const Certificates& trusted);

}  // namespace moldau::tls
