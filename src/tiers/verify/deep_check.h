// Downloads objects and checks every byte. Objects that have been deleted in the meantime pass.
#pragma once

#include "tiers/verify/findings.h"

namespace moldau::tiers {

// Each appends to `findings` if the object is damaged, and fails only if the store does.
runtime::task<log_result<>> check_segment_bytes(objects::ObjectStore& store, RemoteSegmentPtr segment,
                                                std::vector<Finding>& findings);
runtime::task<log_result<>> check_tail_bytes(objects::ObjectStore& store, Tail tail, std::vector<Finding>& findings);
runtime::task<log_result<>> check_snapshot_bytes(objects::ObjectStore& store, StoredSnapshot snapshot,
                                                 std::vector<Finding>& findings);

}  // namespace moldau::tiers
