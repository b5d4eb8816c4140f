// Turns TLS failures into actionable error messages.
#pragma once

#include <string>

#include "base/bytes.h"
#include "security/tls/openssl.h"

namespace moldau::tls {

// Explains the last failed call, whose error must still be in OpenSSL's error queue.
[[nodiscard]] std::string explain_failure(const SSL& ssl);

// Whether the first bytes of a connection are TLS.
[[nodiscard]] bool is_tls(ByteView first_bytes);
// Describes first bytes that are not TLS.
[[nodiscard]] std::string describe_plaintext(ByteView first_bytes, bool is_server);

}  // namespace moldau::tls
