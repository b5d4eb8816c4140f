// Builds an OpenSSL context from Kafka's ssl.* configs: loads the stores and checks that they are consistent.
#pragma once

#include "runtime/environment.h"
#include "security/tls/openssl.h"
#include "security/tls/settings.h"

namespace moldau::tls {

enum class Side : uint8_t { server, client };

// Errors include the config key, the file and how to fix the problem.
[[nodiscard]] runtime::task<result<SslContextPtr, std::string>> make_ssl_context(runtime::Environment& environment,
                                                                                 const Settings& settings, Side side);

}  // namespace moldau::tls
