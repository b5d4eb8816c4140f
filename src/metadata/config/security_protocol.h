// Kafka's security protocols: whether a listener uses TLS, and whether its clients authenticate with SASL.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::metadata {

// The values are the ids used in broker and controller registrations.
enum class SecurityProtocol : int16_t { plaintext = 0, ssl = 1, sasl_plaintext = 2, sasl_ssl = 3 };

[[nodiscard]] constexpr bool uses_tls(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::ssl || protocol == SecurityProtocol::sasl_ssl;
}
[[nodiscard]] constexpr bool uses_sasl(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::sasl_plaintext || protocol == SecurityProtocol::sasl_ssl;
}

// Parses an uppercase name, such as "SASL_SSL".
[[nodiscard]] std::optional<SecurityProtocol> find_security_protocol(std::string_view name);

}  // namespace moldau::metadata
