// The supported message versions and header versions of each API, generated from schema/apis.table and the message
// schemas.
#pragma once

#include <span>
#include <string_view>

#include "protocol/api_key.h"
#include "protocol/version_range.h"

namespace moldau::protocol {

struct ApiInfo {
  ApiKey key;
  std::string_view name;             // Produce, ListOffsets, ...
  VersionRange broker_versions;      // advertised by a broker's listener; empty if brokers do not support the API
  VersionRange controller_versions;  // advertised by a controller's listener; empty if unsupported
  VersionRange message_versions;     // versions that can be decoded, including unstable ones
  int16_t first_flexible_version;
  bool is_forwarded;       // brokers forward the request to the controller
  bool is_cluster_action;  // requires CLUSTER_ACTION on the cluster

  // The request header version: 2 for flexible API versions (KIP-482), otherwise 1.
  [[nodiscard]] int16_t request_header_version(int16_t version) const {
    return version >= first_flexible_version ? 2 : 1;
  }
  // The response header version: 1 for flexible API versions, otherwise 0. ApiVersions always uses 0, because the
  // client must parse that response before it knows which versions the broker supports (KIP-511).
  [[nodiscard]] int16_t response_header_version(int16_t version) const {
    return version >= first_flexible_version && key != ApiKey::api_versions ? 1 : 0;
  }
};

// Returns all APIs, sorted by API key.
[[nodiscard]] std::span<const ApiInfo> api_table();

// Moldau's own APIs have keys from this one on.
inline constexpr int16_t first_own_api_key = 1000;
// For tables with an entry for each API. Keys that no API can have share the last index.
inline constexpr size_t api_index_count = 128;
[[nodiscard]] constexpr size_t api_index(int16_t key) {
  constexpr int first_own_index = 120;
  constexpr int unused_index = api_index_count - 1;
  if (key >= 0 && key < first_own_index) return static_cast<size_t>(key);
  const int index = key - first_own_api_key + first_own_index;
  return static_cast<size_t>(key >= first_own_api_key && index < unused_index ? index : unused_index);
}

[[nodiscard]] const ApiInfo* find_api(int16_t key);  // null if no API has this key
[[nodiscard]] const ApiInfo& api_info(ApiKey key);

}  // namespace moldau::protocol
