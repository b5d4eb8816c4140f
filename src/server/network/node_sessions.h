// NodeSessions: the client sessions of all shards, with limits derived from the configuration and the memory plan.
//
// Owned by the node. Except for serve(), call it on shard 0.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/network/shard_sessions.h"

namespace moldau::server {

class NodeSessions {
 public:
  NodeSessions(broker::Broker& broker, const metadata::NodeConfig& config, const NodeSecurity& security)
      : broker_(broker), config_(config), security_(security) {}

  // Must return before serve() is called. May be called again after reset().
  void start();
  // Serves a connection on the calling shard.
  void serve(std::unique_ptr<runtime::Connection> connection, const std::string& listener_name);
  // Closes the connections of a listener that has been removed.
  [[nodiscard]] runtime::task<void> close_listener(std::string listener_name);
  // Closes the connections with a request for partitions that was already running at `since_us`. It has probably
  // reached a hung disk, and would hold up the client's requests for the other disks.
  [[nodiscard]] runtime::task<void> close_waiting_for_disk(int64_t since_us);
  // Closes the longest-idle client connection on the first shard that has one.
  [[nodiscard]] runtime::task<void> evict_one();
  // Closes all connections and waits for their requests to complete.
  [[nodiscard]] runtime::task<void> stop();
  // Discards the stopped sessions.
  void reset() { shards_.clear(); }

 private:
  [[nodiscard]] ShardSessions& local() { return *shards_[static_cast<size_t>(runtime::Shard::current().index())]; }

  broker::Broker& broker_;
  const metadata::NodeConfig& config_;
  const NodeSecurity& security_;
  std::vector<std::unique_ptr<ShardSessions>> shards_;
};

}  // namespace moldau::server
