// Adds and removes voters of a cluster's metadata quorum (KIP-853). Call on the shard that owns the Cluster.
#pragma once

#include "client/cluster.h"

namespace moldau::client {

// Promotes an observer controller to voter. Queries the quorum leader, on its controller listener, for the new voter's
// endpoint. Returns once the change is committed.
task<client_result<>> add_voter(Cluster& cluster, int32_t node_id);
// Removes a voter from the quorum. If the node is running, it continues as an observer.
task<client_result<>> remove_voter(Cluster& cluster, int32_t node_id);

}  // namespace moldau::client
