// The metrics of tiered storage that are computed on demand. docs/metrics.md lists them.
#pragma once

#include "base/metrics.h"
#include "tiers/tiered_replica.h"

namespace moldau::tiers {

// Call on shard 0, and only if the context has a store.
[[nodiscard]] std::vector<MetricFamily> tiering_metrics(const Context& context,
                                                        const std::vector<TieringStatus>& partitions,
                                                        uint64_t cache_bytes, uint64_t read_errors);

}  // namespace moldau::tiers
