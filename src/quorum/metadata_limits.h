// Keeps clients from storing more metadata than a node has memory for. Every node holds all of it, but only the limit
// of the active controller is known. Each section has a share of its own, so that whoever fills one cannot keep an
// administrator from adding an ACL.
#pragma once

#include <optional>
#include <string>

#include "metadata/image.h"
#include "metadata/metadata_record.h"
#include "runtime/memory_plan.h"

namespace moldau::quorum {

// Says which limit the records would exceed, for the client; null if none. What shrinks a section is always allowed,
// and so is the creation of Kafka's internal topics.
[[nodiscard]] std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records,
                                                        const metadata::MetadataImage& image, int32_t node_id,
                                                        const runtime::MemoryPlan& plan);

}  // namespace moldau::quorum
