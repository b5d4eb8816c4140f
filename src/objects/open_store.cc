#include "objects/open_store.h"

#include "objects/directory_store.h"
#include "objects/s3_store.h"

namespace moldau::objects {

StorePtr open_store(runtime::Environment& environment, const metadata::RemoteStoreConfig& config) {
  if (!config.directory.empty()) return open_directory_store(environment, config);
  return open_s3_store(environment, environment.transfers(), config);
}

}  // namespace moldau::objects
