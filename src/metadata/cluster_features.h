// Whether this broker can join a cluster that other brokers share.
//
// The controllers refuse a broker where a higher level of a feature is finalized than it supports, but operators can
// lower most features.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metadata/features.h"

namespace moldau::metadata {

// Returns null if the broker can join. Otherwise, says which features keep it out, with the command that lowers them
// and what that breaks. `finalized` are the cluster's levels, kraft.version included; `bootstrap_server` is the
// HOST:PORT of a broker of the cluster.
[[nodiscard]] std::optional<std::string> obstacle_to_joining(const FeatureLevels& finalized,
                                                             std::string_view bootstrap_server);

}  // namespace moldau::metadata
