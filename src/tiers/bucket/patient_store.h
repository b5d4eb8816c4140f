// An ObjectStore for commands and for the backup, where one failed request would waste many others.
#pragma once

#include "objects/object_store.h"

namespace moldau::tiers {

enum class StoreAccess : uint8_t { read, read_write };

// Repeats each operation of `store` for some seconds while the store is unavailable. Bodies must be in memory.
[[nodiscard]] objects::StorePtr make_patient_store(objects::StorePtr store, StoreAccess access);

}  // namespace moldau::tiers
