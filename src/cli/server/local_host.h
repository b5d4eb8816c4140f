// Detects loopback listener hosts, which are reachable only from this machine.
#pragma once

#include <string_view>

namespace moldau::cli {

[[nodiscard]] inline bool is_local_host(std::string_view host) {
  return host == "localhost" || host == "::1" || host.starts_with("127.");
}

}  // namespace moldau::cli
