// CredentialCache: the current credentials of one S3 store, which owns it. Callable on any shard.
//
// The first request that finds them due renews them, on shard 0. Others go on with the old ones while those are valid,
// and otherwise wait for that one renewal. There is no background task.
#pragma once

#include "objects/credential_sources.h"
#include "runtime/guarded.h"
#include "runtime/signal.h"

namespace moldau::objects {

class CredentialCache {
 public:
  explicit CredentialCache(CredentialSources sources) : sources_(std::move(sources)) {}

  runtime::task<store_result<Credentials>> get();
  // Makes the next get() ask the sources, because the store has called `rejected` expired.
  void discard(const Credentials& rejected);

 private:
  struct State {
    std::optional<Credentials> credentials;
    std::optional<Error> error;   // of the last renewal
    int64_t renew_uptime_ms = 0;  // until then, no source is asked
    bool is_renewing = false;
  };
  // Null if the caller has to renew, or to wait for a renewal.
  std::optional<store_result<Credentials>> cached();
  runtime::task<store_result<Credentials>> renew();

  const CredentialSources sources_;
  runtime::Guarded<State> state_;
  runtime::Mutex renewal_;  // on shard 0
};

}  // namespace moldau::objects
