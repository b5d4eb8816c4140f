// The ObjectStore in a directory, usually on a network file system that all brokers mount. An object is the file
// DIRECTORY/PREFIX+KEY, as in the FileSystemStorage of Aiven's plugin. The directory itself is never created.
#pragma once

#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"
#include "runtime/environment.h"

namespace moldau::objects {

[[nodiscard]] StorePtr open_directory_store(runtime::Environment& environment,
                                            const metadata::RemoteStoreConfig& config);

}  // namespace moldau::objects
