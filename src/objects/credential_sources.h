// The places where AWS credentials come from, in the order of AWS's own SDKs. CredentialCache owns this, and calls it
// on one shard. It reads only keys from a profile: no roles, single sign-on or credential processes.
#pragma once

#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"
#include "objects/signature.h"
#include "runtime/environment.h"
#include "runtime/transfers.h"

namespace moldau::objects {

struct CredentialSources {
  runtime::Environment& environment;
  runtime::Transfers& transfers;
  metadata::RemoteStoreConfig config;
  std::string region;
  std::shared_ptr<std::atomic<bool>> stop;
};

// Asks the first source that is set up: the settings, the environment, a web identity, a profile, a container's
// endpoint, or the instance metadata service. If that fails, no later source is tried, because it may be another
// identity.
runtime::task<store_result<Credentials>> find_credentials(const CredentialSources& sources);

}  // namespace moldau::objects
