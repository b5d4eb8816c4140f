#include "base/ip_address.h"

#include <arpa/inet.h>

#include <algorithm>

#include "base/text.h"

namespace moldau {

namespace {

constexpr size_t ipv4_bytes = 4;
constexpr size_t ipv6_bytes = 16;

// Copies `text` into `out` as a C string, without leading zeros in its parts or a trailing separator. inet_pton rejects
// "010.0.0.1", but a DENY ACL that is stored in such a form must still match. Returns false if `text` is not an
// address.
bool normalize_address(std::string_view text, std::span<char> out) {
  if ((text.ends_with('.') && std::ranges::count(text, '.') == 4) ||
      (text.ends_with(':') && !text.ends_with("::") && !text.contains('.')))
    text.remove_suffix(1);
  size_t size = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool starts_part = size == 0 || out[size - 1] == '.' || out[size - 1] == ':';
    if (starts_part && text[i] == '0' && i + 1 < text.size() && text[i + 1] != '.' && text[i + 1] != ':') continue;
    if (text[i] == '\0' || size + 1 == out.size()) return false;
    out[size++] = text[i];
  }
  out[size] = '\0';
  return true;
}

}  // namespace

IpAddress IpAddress::unmapped() const {
  constexpr size_t zeros = 10;
  constexpr size_t mapped_prefix_bytes = 12;
  const bool is_mapped =
      size == ipv6_bytes &&
      std::all_of(bytes.begin(), bytes.begin() + zeros, [](std::byte b) { return b == std::byte{}; }) &&
      bytes[zeros] == std::byte{0xff} && bytes[zeros + 1] == std::byte{0xff};
  if (!is_mapped) return *this;
  IpAddress ipv4{.size = ipv4_bytes};
  std::copy_n(bytes.begin() + mapped_prefix_bytes, ipv4_bytes, ipv4.bytes.begin());
  return ipv4;
}

std::optional<IpAddress> parse_ip_address(std::string_view text) {
  char normalized[INET6_ADDRSTRLEN];
  if (!normalize_address(text.substr(0, text.find('%')), normalized)) return std::nullopt;
  if (IpAddress ipv4{.size = ipv4_bytes}; inet_pton(AF_INET, normalized, ipv4.bytes.data()) == 1) return ipv4;
  if (IpAddress ipv6{.size = ipv6_bytes}; inet_pton(AF_INET6, normalized, ipv6.bytes.data()) == 1) return ipv6;
  return std::nullopt;
}

bool Subnet::contains(const IpAddress& other) const {
  if (other.size != address.size) return false;
  const size_t full_bytes = prefix_bits / 8;
  if (!std::equal(address.bytes.begin(), address.bytes.begin() + static_cast<ptrdiff_t>(full_bytes),
                  other.bytes.begin()))
    return false;
  const int remaining_bits = prefix_bits % 8;
  return remaining_bits == 0 ||
         ((address.bytes[full_bytes] ^ other.bytes[full_bytes]) >> (8 - remaining_bits)) == std::byte{};
}

std::optional<Subnet> parse_subnet(std::string_view text) {
  const size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto address = parse_ip_address(text.substr(0, slash));
  if (!address) return std::nullopt;
  const auto bits = parse_number<uint8_t>(text.substr(slash + 1), 0, static_cast<uint8_t>(address->size * 8));
  return bits ? std::optional(Subnet{*address, *bits}) : std::nullopt;
}

}  // namespace moldau
