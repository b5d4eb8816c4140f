// The ObjectStore in a bucket of Amazon S3 or a compatible server (docs/internals/object-stores.md).
#pragma once

#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"
#include "runtime/environment.h"

namespace moldau::objects {

[[nodiscard]] StorePtr open_s3_store(runtime::Environment& environment, runtime::Transfers& transfers,
                                     const metadata::RemoteStoreConfig& config);

}  // namespace moldau::objects
