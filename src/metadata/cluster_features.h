// Checks whether this broker supports the finalized features of an existing cluster.
//
// The controller rejects the registration of a broker that does not support a finalized feature level (KIP-584), but
// operators can downgrade most features.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metadata/features.h"

namespace moldau::metadata {

// Later releases write a new format of Moldau's own only once this feature is raised (docs/stability.md). This release
// has only level 0, which no metadata log records, so it neither lists the feature nor finalizes it.
inline constexpr std::string_view moldau_version_feature = "moldau.version";

// Returns null if the broker can join. Otherwise returns a message with the unsupported features and, where possible,
// the command to downgrade them. `finalized` holds the cluster's levels, including kraft.version; `bootstrap_server` is
// the HOST:PORT of one of its brokers.
[[nodiscard]] std::optional<std::string> feature_compatibility_error(const FeatureLevels& finalized,
                                                                     std::string_view bootstrap_server);

}  // namespace moldau::metadata
