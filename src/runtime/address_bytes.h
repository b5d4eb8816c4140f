// The binary form of an IP address.
#pragma once

#include <string_view>

#include "base/bytes.h"

namespace moldau::runtime {

// Returns the 4 bytes of an IPv4 address or the 16 bytes of an IPv6 address, in network byte order. Ignores a zone
// suffix (%eth0). Empty if `host` is not an IP address.
[[nodiscard]] Bytes address_bytes(std::string_view host);

}  // namespace moldau::runtime
