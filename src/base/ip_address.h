// Value types for IP addresses and subnets, with allocation-free parsers.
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
  std::array<std::byte, 16> bytes{};  // network byte order; IPv4 uses the first four bytes
  uint8_t size = 0;                   // 4 or 16

  [[nodiscard]] ByteView view() const { return ByteView(bytes).first(size); }
  // Converts an IPv4-mapped IPv6 address (::ffff:10.0.0.1) to IPv4; returns any other address unchanged.
  [[nodiscard]] IpAddress unmapped() const;
  friend auto operator<=>(const IpAddress&, const IpAddress&) = default;
};

// Ignores a zone suffix (%eth0). Returns null if `text` is not a valid address.
[[nodiscard]] std::optional<IpAddress> parse_ip_address(std::string_view text);

// A CIDR block: all addresses with a common prefix.
struct Subnet {
  IpAddress address;  // any address in the subnet
  uint8_t prefix_bits = 0;

  [[nodiscard]] bool contains(const IpAddress& other) const;
  friend auto operator<=>(const Subnet&, const Subnet&) = default;
};

// Parses CIDR notation, such as 10.1.0.0/16 or fd00::/8. Returns null if `text` is not a valid subnet.
[[nodiscard]] std::optional<Subnet> parse_subnet(std::string_view text);

}  // namespace moldau
