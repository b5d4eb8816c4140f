// Formats a certificate's subject (RFC 2253) exactly as Java does, because Kafka principals and their mapping rules
// depend on that format.
#pragma once

#include <string>

#include "security/tls/openssl.h"

namespace moldau::tls {

// Returns the subject's distinguished name, such as "CN=alice,OU=Sales,O=Example".
[[nodiscard]] std::string subject_of(const X509& certificate);

}  // namespace moldau::tls
