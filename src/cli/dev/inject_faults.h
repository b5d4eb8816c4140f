// Applies the faults of `moldau fault` to clients' requests, in a node of `moldau dev`. Runs on the connection's shard.
#pragma once

#include "broker/request.h"
#include "cli/dev/dev_cluster.h"
#include "protocol/api_table.h"
#include "runtime/task.h"

namespace moldau::cli {

// The APIs whose responses can be replaced by an error.
[[nodiscard]] std::vector<protocol::ApiKey> apis_with_injected_errors();

// Returns `serve` itself unless a fault applies. An error takes the place of the request, which has no effect then. A
// response is delayed or lost after the request has had its effect.
[[nodiscard]] runtime::task<broker::Reply> inject_faults(DevCluster& cluster, int32_t node_id,
                                                         broker::RequestContext& context,
                                                         runtime::task<broker::Reply> serve);

}  // namespace moldau::cli
