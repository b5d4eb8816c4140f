// Parses addresses in configs: HOST:PORT, [IPv6]:PORT and ID@HOST:PORT. Performs no DNS lookups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::metadata {

struct HostPort {
  std::string host;  // without brackets; may be empty
  uint16_t port = 0;
};

struct IdHostPort {
  int32_t id = 0;
  HostPort address;
};

// Whether `host` has only characters that Kafka accepts: letters, digits and - % . _ :
[[nodiscard]] bool has_valid_host_characters(std::string_view host);

[[nodiscard]] std::optional<HostPort> parse_host_port(std::string_view text);
[[nodiscard]] std::optional<IdHostPort> parse_voter(std::string_view text);

// Whether `host` is an address literal. An IPv6 address may have a zone (%eth0).
[[nodiscard]] bool is_ipv4(std::string_view host);
[[nodiscard]] bool is_ipv6(std::string_view host);

}  // namespace moldau::metadata
