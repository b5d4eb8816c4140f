#include "runtime/address_bytes.h"

#include "base/ip_address.h"

namespace moldau::runtime {

Bytes address_bytes(std::string_view host) {
  const auto address = parse_ip_address(host);
  return address ? to_bytes(address->view()) : Bytes{};
}

}  // namespace moldau::runtime
