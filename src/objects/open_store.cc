#include "objects/open_store.h"

#include "objects/directory_store.h"

namespace moldau::objects {

StorePtr open_store(runtime::Environment& environment, const metadata::RemoteStoreConfig& config) {
  MOLDAU_ASSERT_MSG(!config.directory.empty(), "only directories are supported");
  return open_directory_store(environment, config);
}

}  // namespace moldau::objects
