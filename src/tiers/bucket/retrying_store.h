// An ObjectStore for commands and for the backup, where one failed request would waste many others.
#pragma once

#include "objects/object_store.h"

namespace moldau::tiers {

enum class StoreAccess : uint8_t { read, read_write };

// Retries each operation of `store` for up to ten seconds while the store is unavailable. Bodies must be in memory. Use
// the result on one shard only.
[[nodiscard]] objects::StorePtr make_retrying_store(objects::StorePtr store, StoreAccess access);

}  // namespace moldau::tiers
