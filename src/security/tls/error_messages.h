// Turns TLS failures into actionable error messages.
#pragma once

#include <string>

#include "base/bytes.h"
#include "security/tls/openssl.h"

namespace moldau::tls {

// Returns an error message for the last failed OpenSSL call on `ssl`. The error must still be in OpenSSL's error queue.
[[nodiscard]] std::string explain_failure(const SSL& ssl);

// Whether the first bytes of a connection look like a TLS record.
[[nodiscard]] bool is_tls(ByteView first_bytes);
// Returns an error message for a peer whose first bytes are not TLS.
[[nodiscard]] std::string describe_plaintext(ByteView first_bytes, bool is_server);

}  // namespace moldau::tls
