// BrokerTopics: an index of the topics in which each broker has replicas or leads partitions. With this index, the cost
// of fencing or unfencing a broker is proportional to that broker's topics, not to the whole cluster.
//
// Owned by the controller, which updates it with every new image.
#pragma once

#include <cstdint>
#include <map>

#include "metadata/image.h"
#include "metadata/loader.h"

namespace moldau::controller {

class BrokerTopics {
 public:
  // Topic id -> number of matching partitions.
  using Topics = std::map<Uuid, int32_t>;

  explicit BrokerTopics(const metadata::MetadataImage& image);
  void update(const metadata::MetadataImage& before, const metadata::PublishedMetadata& after);

  [[nodiscard]] const Topics& with_replicas_on(int32_t broker) const { return find(replicas_, broker); }
  // Pass metadata::no_leader to get the topics with leaderless partitions.
  [[nodiscard]] const Topics& led_by(int32_t broker) const { return find(leaders_, broker); }
  friend bool operator==(const BrokerTopics&, const BrokerTopics&) = default;

 private:
  using ByBroker = std::map<int32_t, Topics>;  // never contains empty maps or a count of 0

  [[nodiscard]] static const Topics& find(const ByBroker& topics, int32_t broker);
  static void count(ByBroker& topics, int32_t broker, const Uuid& topic, int32_t delta);
  void count(const Uuid& topic, const metadata::Partition& partition, int32_t delta);

  ByBroker replicas_;
  ByBroker leaders_;
};

}  // namespace moldau::controller
