// Computes a client's metrics subscription (KIP-714) by merging all client-metrics config resources whose `match`
// conditions the client satisfies.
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
  Uuid instance_id;  // changes each time the client restarts
  std::string client_id;
  std::string software_name;
  std::string software_version;
  std::string address;
  uint16_t port = 0;
};

struct Subscription {
  int32_t id = 0;                    // a hash of the client instance id, metrics and push interval
  std::vector<std::string> metrics;  // metric name prefixes; {"*"} selects all metrics, and empty selects none
  int32_t push_interval_ms = 300'000;
};

// Whether any client-metrics resource exists.
[[nodiscard]] bool has_subscriptions(const metadata::MetadataImage& image);

[[nodiscard]] Subscription subscription_of(const Client& client, const metadata::MetadataImage& image);

}  // namespace moldau::telemetry
