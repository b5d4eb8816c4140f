// Failures of TLS as sentences that say what to do.
#pragma once

#include <string>

#include "base/bytes.h"
#include "tls/openssl.h"

namespace moldau::tls {

// Of the last call, whose error OpenSSL still has.
[[nodiscard]] std::string explain_failure(const SSL& ssl);

// Whether the first bytes of a connection are TLS.
[[nodiscard]] bool is_tls(ByteView first_bytes);
// What they are otherwise.
[[nodiscard]] std::string describe_plaintext(ByteView first_bytes, bool is_server);

}  // namespace moldau::tls
