// From Kafka's ssl.* keys to OpenSSL's context: reads the stores, and checks that they fit together.
#pragma once

#include "runtime/environment.h"
#include "tls/openssl.h"
#include "tls/settings.h"

namespace moldau::tls {

enum class Side : uint8_t { server, client };

// The error is a sentence that names the key and the file, and says what to do.
[[nodiscard]] runtime::task<result<SslContextPtr, std::string>> make_ssl_context(runtime::Environment& environment,
                                                                                 const Settings& settings, Side side);

}  // namespace moldau::tls
