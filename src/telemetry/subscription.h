// Computes a client's metrics subscription (KIP-714) from the client-metrics config resources whose `match` it
// satisfies.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "metadata/image.h"

namespace moldau::telemetry {

// The client id, software name and software version are truncated to this length.
inline constexpr size_t max_client_text_bytes = 255;

struct Client {
  Uuid instance_id;  // unique per client start
  std::string client_id;
  std::string software_name;
  std::string software_version;
  std::string address;
  uint16_t port = 0;
};

struct Subscription {
  int32_t id = 0;                    // differs for each client and each set of metrics
  std::vector<std::string> metrics;  // name prefixes; just "*": all; empty: none
  int32_t push_interval_ms = 300'000;
};

// Whether any client-metrics resource exists.
[[nodiscard]] bool has_subscriptions(const metadata::MetadataImage& image);

[[nodiscard]] Subscription subscription_of(const Client& client, const metadata::MetadataImage& image);

}  // namespace moldau::telemetry
