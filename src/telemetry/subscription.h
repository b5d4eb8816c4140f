// Which metrics a client is asked for (KIP-714): the client-metrics resources of the metadata whose `match` it meets.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "metadata/image.h"

namespace moldau::telemetry {

// Of a client's id, and of the name and version of its software, so much is kept.
inline constexpr size_t max_client_text_bytes = 255;

struct Client {
  Uuid instance_id;  // new for each start of the client
  std::string client_id;
  std::string software_name;
  std::string software_version;
  std::string address;
  uint16_t port = 0;
};

struct Subscription {
  int32_t id = 0;                    // differs for each client and each set of metrics
  std::vector<std::string> metrics;  // prefixes of names; "*" alone: all; empty: none
  int32_t push_interval_ms = 300'000;
};

// Whether any client could be asked for metrics.
[[nodiscard]] bool has_subscriptions(const metadata::MetadataImage& image);

[[nodiscard]] Subscription subscription_of(const Client& client, const metadata::MetadataImage& image);

}  // namespace moldau::telemetry
