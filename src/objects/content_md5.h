// The Content-MD5 header of an upload: the one checksum that every S3 server verifies.
#pragma once

#include "objects/object_store.h"
#include "runtime/environment.h"
#include "runtime/transfers.h"

namespace moldau::objects {

// Reads and hashes the body at low priority, off the shard. Fails with `canceled` once `stop` is set.
runtime::task<store_result<std::string>> content_md5(runtime::Environment& environment,
                                                     const runtime::TransferBody& body, const std::atomic<bool>& stop);

}  // namespace moldau::objects
