// Runs a command as a task on one shard, with a connection to the cluster and a stop signal.
#pragma once

#include <functional>

#include "cli/client_properties.h"
#include "cli/context.h"
#include "client/cluster.h"
#include "runtime/environment.h"
#include "runtime/signal.h"

namespace moldau::cli {

using runtime::task;

// Set by SIGINT or SIGTERM; a second signal terminates the process immediately.
struct StopRequest {
  bool is_requested = false;
  runtime::Signal changed;
};

// Builds the client options from `context`. Returns an error if --bootstrap-server or --timeout is invalid.
[[nodiscard]] client::client_result<client::ClusterOptions> cluster_options(const Context& context);

// Reads the selected profile or the --command-config file, if any, and applies -X.
[[nodiscard]] client::client_result<ClientProperties> client_properties(const Context& context);

using ClusterWork = std::function<task<ExitCode>(client::Cluster&)>;
// Runs `work`, then closes the connections. SIGINT kills the process, as it does by default.
[[nodiscard]] ExitCode run_with_cluster(const Context& context, ClusterWork work);

using StoppableWork = std::function<task<ExitCode>(client::Cluster&, StopRequest&)>;
// Like run_with_cluster(), for work that watches its StopRequest and shuts down gracefully.
[[nodiscard]] ExitCode run_until_stopped(const Context& context, StoppableWork work);

}  // namespace moldau::cli
