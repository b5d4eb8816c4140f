// TieredStorage: this broker's tiered storage (KIP-405). It runs the background work of tiered partitions, and serves
// their reads from remote storage. See docs/internals/tiered-storage.md. Kafka: RemoteLogManager.
//
// Owned by the node. All of its state is on shard 0; transfers and checksums run on low-priority threads. Without a
// configured store it does nothing, and the logs of tiered topics keep all their local segments.
#pragma once

#include <functional>
#include <memory>

#include "base/metrics.h"
#include "client/connection.h"
#include "replicas/replicas.h"
#include "tiers/tiering_options.h"

namespace moldau::tiers {

class TieredStorage final : public replicas::Subscriber {
 public:
  // Registers itself as the RemoteTier of every shard. `create_topic` creates an internal topic by name.
  TieredStorage(replicas::Replicas& replicas, std::function<runtime::task<void>(std::string)> create_topic,
                const client::ConnectionOptions& peer_options, TieringOptions options);
  ~TieredStorage() override;

  void start();
  [[nodiscard]] runtime::task<void> stop();
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;

  // What an operator should fix, with advice. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage& image) const;
  [[nodiscard]] std::vector<MetricFamily> collect_metrics() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace moldau::tiers
