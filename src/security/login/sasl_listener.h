// A SASL listener's mechanisms and limits. Immutable, and shared by all of the listener's connections.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "metadata/image.h"
#include "security/sasl/exchange.h"

namespace moldau::security {

struct SaslMechanism {
  std::string name;
  // Starts the exchange for one client. The image supplies the SCRAM credentials and delegation tokens.
  std::function<std::unique_ptr<sasl::ServerExchange>(metadata::MetadataImagePtr)> begin;
  int64_t max_reauth_ms = 0;  // connections.max.reauth.ms; 0: no limit
};

struct SaslListener {
  std::vector<SaslMechanism> mechanisms;         // in the order of sasl.enabled.mechanisms
  uint32_t max_receive_bytes = 512 << 10;        // sasl.server.max.receive.size, before authentication
  int64_t failed_authentication_delay_ms = 100;  // connection.failed.authentication.delay.ms

  [[nodiscard]] const SaslMechanism* find(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> mechanism_names() const;
};
using SaslListenerPtr = std::shared_ptr<const SaslListener>;

}  // namespace moldau::security
