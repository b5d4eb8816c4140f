// Restores one topic from a restore point into a running cluster, as a client. Call on the shard that owns the Cluster.
//
// The topic has moldau.restore.point until it is complete. Producers wait meanwhile, and a second run continues it.
#pragma once

#include "client/cluster.h"
#include "tiers/restore/restore.h"

namespace moldau::tiers {

struct TopicRestoreOptions {
  CommonRestoreOptions common;
  std::string topic;
  std::string new_name;
};

// Never writes to the store. The error has CORRUPT_MESSAGE if an object is damaged.
runtime::task<client::client_result<RestoreReport>> restore_topic(client::Cluster& cluster, objects::StorePtr store,
                                                                  TopicRestoreOptions options);

}  // namespace moldau::tiers
