// Prevents clients from storing more metadata than fits in a node's memory. Every node holds all metadata, but the
// limits are derived from the active controller's memory, because the other nodes' memory limits are unknown. Each
// metadata section (ACLs, topic configs, quotas and so on) has its own limit, so that a client that fills one section
// cannot prevent an administrator from adding an ACL.
#pragma once

#include <optional>
#include <string>

#include "metadata/image.h"
#include "metadata/metadata_record.h"
#include "runtime/memory_plan.h"

namespace moldau::quorum {

// Returns an error message for the client if the records would exceed a limit; otherwise null. Records that shrink a
// section or create Kafka's internal topics are always allowed.
[[nodiscard]] std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records,
                                                        const metadata::MetadataImage& image, int32_t node_id,
                                                        const runtime::MemoryPlan& plan);

}  // namespace moldau::quorum
