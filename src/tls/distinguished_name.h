// The subject of a certificate as text (RFC 2253), letter for letter as Java prints it: Kafka's principals and the
// rules that map them are written that way.
#pragma once

#include <string>

#include "tls/openssl.h"

namespace moldau::tls {

// "CN=alice,OU=Sales,O=Example"
[[nodiscard]] std::string subject_of(const X509& certificate);

}  // namespace moldau::tls
