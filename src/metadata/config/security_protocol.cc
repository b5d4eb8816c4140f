#include "metadata/config/security_protocol.h"

#include <array>

namespace moldau::metadata {

static constexpr std::array<std::string_view, 4> protocol_names{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

std::optional<SecurityProtocol> find_security_protocol(std::string_view name) {
  for (size_t i = 0; i < protocol_names.size(); ++i)
    if (protocol_names[i] == name) return static_cast<SecurityProtocol>(i);
  return std::nullopt;
}

}  // namespace moldau::metadata
