// Which cluster owns a store's prefix. Only the owner writes and deletes there; any other cluster only reads.
//
// Each owner has an object `moldau/owners/GENERATION-CLUSTERID`, and the highest generation wins. The object holds the
// topic id of the owner's __remote_log_metadata. That tells a cluster from an empty one that was formatted with the
// same cluster id after all disks were lost. An empty object matches any cluster with that id.
#pragma once

#include <optional>
#include <string>

#include "base/uuid.h"
#include "objects/object_store.h"

namespace moldau::tiers {

// Everything that Apache Kafka's storage plugin does not know is under this prefix.
inline constexpr std::string_view own_prefix = "moldau/";

struct Owner {
  int64_t generation = 0;  // from 1
  std::string cluster_id;
  friend auto operator<=>(const Owner&, const Owner&) = default;

  [[nodiscard]] std::string key() const;
};

// Takes one request. Null if the prefix has never had an owner.
runtime::task<objects::store_result<std::optional<Owner>>> find_owner(objects::ObjectStore& store);
// Whether the owner's object names this metadata topic id, or none.
runtime::task<objects::store_result<bool>> has_metadata_topic(objects::ObjectStore& store, Owner owner, Uuid topic_id);
// Writes the owner's object. Another cluster may do the same at the same time, so call find_owner() afterward.
runtime::task<objects::store_result<>> put_owner(objects::ObjectStore& store, Owner owner, Uuid metadata_topic_id);

}  // namespace moldau::tiers
