// IP addresses and subnets as values, read from text without allocating.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace moldau {

struct IpAddress {
  std::array<std::byte, 16> bytes{};  // in network order; the first four of an IPv4 address
  uint8_t size = 0;                   // 4 or 16

  [[nodiscard]] ByteView view() const { return ByteView(bytes).first(size); }
  // The IPv4 address that an IPv6 address of the form ::ffff:10.0.0.1 stands for; any other address as it is.
  [[nodiscard]] IpAddress unmapped() const;
  friend auto operator<=>(const IpAddress&, const IpAddress&) = default;
};

// Ignores a zone (%eth0). Null if `text` is no address.
[[nodiscard]] std::optional<IpAddress> parse_ip_address(std::string_view text);

// All addresses that begin with the same bits.
struct Subnet {
  IpAddress address;  // any of the subnet
  uint8_t prefix_bits = 0;

  [[nodiscard]] bool contains(const IpAddress& other) const;
  friend auto operator<=>(const Subnet&, const Subnet&) = default;
};

// Reads ADDRESS/BITS (CIDR), such as 10.1.0.0/16 or fd00::/8. Null if `text` is no subnet.
[[nodiscard]] std::optional<Subnet> parse_subnet(std::string_view text);

}  // namespace moldau
