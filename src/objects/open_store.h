// Creates the ObjectStore that a configuration names.
#pragma once

#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"
#include "runtime/environment.h"

namespace moldau::objects {

// Does no I/O: a missing bucket or wrong credentials make the first operation fail. `environment` must outlive the
// store.
[[nodiscard]] StorePtr open_store(runtime::Environment& environment, const metadata::RemoteStoreConfig& config);

}  // namespace moldau::objects
