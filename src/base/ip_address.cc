#include "base/ip_address.h"

#include <algorithm>
#include <charconv>

namespace moldau {

namespace {

constexpr size_t ipv4_bytes = 4;
constexpr size_t ipv6_bytes = 16;

std::optional<uint32_t> parse_number(std::string_view text, int base, uint32_t max) {
  uint32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (text.empty() || error != std::errc{} || end != text.data() + text.size() || value > max) return std::nullopt;
  return value;
}

// Takes the text up to the next `separator`, and the separator.
std::string_view take_part(std::string_view& text, char separator) {
  const size_t end = std::min(text.find(separator), text.size());
  const std::string_view part = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return part;
}

// Bytes that are read one after the other, up to 16.
struct Collected {
  std::array<std::byte, ipv6_bytes> bytes{};
  size_t size = 0;

  bool add(uint32_t byte) {
    if (size == bytes.size()) return false;
    bytes[size++] = static_cast<std::byte>(byte);
    return true;
  }
};

bool read_ipv4(std::string_view text, Collected& into) {
  const size_t begin = into.size;
  while (!text.empty() && into.size < begin + ipv4_bytes) {
    const auto part = parse_number(take_part(text, '.'), 10, 255);
    if (!part || !into.add(*part)) return false;
  }
  return into.size == begin + ipv4_bytes && text.empty();
}

// Groups of 16 bits; the last 32 bits may be an IPv4 address.
bool read_groups(std::string_view text, Collected& into) {
  while (!text.empty()) {
    if (text.find(':') == std::string_view::npos && text.find('.') != std::string_view::npos)
      return read_ipv4(text, into);
    const auto group = parse_number(take_part(text, ':'), 16, 0xffff);
    if (!group || !into.add(*group >> 8) || !into.add(*group & 0xff)) return false;
  }
  return true;
}

std::optional<IpAddress> parse_ipv6(std::string_view text) {
  const size_t gap = text.find("::");
  Collected before;
  Collected after;
  if (!read_groups(text.substr(0, gap), before)) return std::nullopt;
  if (gap == std::string_view::npos) {
    if (before.size != ipv6_bytes) return std::nullopt;
  } else if (!read_groups(text.substr(gap + 2), after) || before.size + after.size >= ipv6_bytes) {
    return std::nullopt;
  }
  std::copy_n(after.bytes.begin(), after.size, before.bytes.end() - static_cast<ptrdiff_t>(after.size));
  return IpAddress{before.bytes, ipv6_bytes};
}

}  // namespace

IpAddress IpAddress::unmapped() const {
  constexpr size_t zeros = 10;
  constexpr size_t mark = 12;
  const bool is_mapped =
      size == ipv6_bytes &&
      std::all_of(bytes.begin(), bytes.begin() + zeros, [](std::byte b) { return b == std::byte{}; }) &&
      bytes[zeros] == std::byte{0xff} && bytes[zeros + 1] == std::byte{0xff};
  if (!is_mapped) return *this;
  IpAddress ipv4{.size = ipv4_bytes};
  std::copy_n(bytes.begin() + mark, ipv4_bytes, ipv4.bytes.begin());
  return ipv4;
}

std::optional<IpAddress> parse_ip_address(std::string_view text) {
  text = text.substr(0, text.find('%'));
  if (text.find(':') != std::string_view::npos) return parse_ipv6(text);
  Collected ipv4;
  if (!read_ipv4(text, ipv4)) return std::nullopt;
  return IpAddress{ipv4.bytes, ipv4_bytes};
}

bool Subnet::contains(const IpAddress& other) const {
  if (other.size != address.size) return false;
  const size_t whole = prefix_bits / 8;
  if (!std::equal(address.bytes.begin(), address.bytes.begin() + static_cast<ptrdiff_t>(whole), other.bytes.begin()))
    return false;
  const int rest = prefix_bits % 8;
  return rest == 0 || ((address.bytes[whole] ^ other.bytes[whole]) >> (8 - rest)) == std::byte{};
}

std::optional<Subnet> parse_subnet(std::string_view text) {
  const size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto address = parse_ip_address(text.substr(0, slash));
  if (!address) return std::nullopt;
  const auto bits = parse_number(text.substr(slash + 1), 10, address->size * 8U);
  if (!bits) return std::nullopt;
  return Subnet{*address, static_cast<uint8_t>(*bits)};
}

}  // namespace moldau
