// Registers a starting node with the active controller, and checks it against the cluster's features and configs. Runs
// on shard 0; errors are messages for the operator.
#pragma once

#include <string>

#include "broker/broker.h"
#include "replicas/lifecycle.h"
#include "replicas/unclean_shutdown.h"
#include "server/node_quorum.h"
#include "server/startup/status.h"

namespace moldau::server {

// Registers this controller's endpoints and supported features for other nodes and tools (KIP-919).
[[nodiscard]] runtime::task<result<void, std::string>> register_controller(runtime::Environment& environment,
                                                                           const metadata::NodeConfig& config,
                                                                           quorum::ControllerChannel& controller);

// Whether any other broker is registered. Other brokers may have joined a cluster that started as a single node.
[[nodiscard]] bool has_other_brokers(const metadata::NodeConfig& config, const metadata::MetadataImage& image);

// If the cluster uses feature levels that this broker does not support, waits until those features are downgraded or
// the node shuts down.
[[nodiscard]] runtime::task<void> wait_for_features(const replicas::Replicas& replicas, NodeQuorum& quorum,
                                                    StartupStatus& status);

// Registers the broker to obtain a new broker epoch, and waits until the local metadata includes the registration. The
// broker remains fenced.
//
// The request carries the previous broker epoch only if no acknowledged record can have been lost. Otherwise the
// controller treats the shutdown as unclean, and removes the broker from every ISR and ELR (KIP-966).
[[nodiscard]] runtime::task<result<void, std::string>> register_broker(broker::Broker& broker, NodeQuorum& quorum,
                                                                       replicas::Lifecycle& lifecycle,
                                                                       replicas::UncleanShutdown& unclean_shutdown,
                                                                       StartupStatus& status, bool is_in_cluster);

// Warns if the static min.insync.replicas is ignored: with ELR, the value in the cluster metadata applies (KIP-966).
void check_min_insync_replicas(const metadata::ConfigMap& static_config, const metadata::MetadataImage& image);

}  // namespace moldau::server
