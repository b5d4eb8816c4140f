// How the nodes of one restore find each other: through objects under `moldau/restores/OWNER/`. The first node
// names the restore point there before it becomes the store's owner, and each node says when it is done.
#pragma once

#include <set>

#include "tiers/bucket/inventory.h"

namespace moldau::tiers {

// The restore that made the store's owner.
struct EarlierRestore {
  std::optional<PointName> point;  // null if it restored only segments
  std::set<int32_t> finished_nodes;
};

// Null if the owner does not come from a restore.
runtime::task<log_result<std::optional<EarlierRestore>>> find_earlier_restore(objects::ObjectStore& store,
                                                                              const Owner& owner);
// The former cluster stops writing and deleting once it sees the new owner. Fails if another restore wins.
runtime::task<log_result<>> take_store_over(objects::ObjectStore& store, Owner owner, Uuid history,
                                            std::optional<PointName> point);
// Fails if another restore has taken the store over since.
runtime::task<log_result<>> check_store_owner(objects::ObjectStore& store, Owner expected);
runtime::task<log_result<>> record_finished_node(objects::ObjectStore& store, Owner owner, int32_t node_id);

}  // namespace moldau::tiers
