// Test support: a controller with one partition, which all brokers replicate. Follows Kafka's rules for AlterPartition,
// leader election and eligible leader replicas (KIP-966), and never runs an unclean election. Retains every metadata
// version, because brokers apply them with a delay.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "replicas/replication/leader_replica.h"

namespace moldau::replication {

struct Metadata {
  int32_t leader = -1;
  LeaderEpoch leader_epoch{0};
  int32_t partition_epoch = 0;
  std::vector<int32_t> isr;
  std::vector<int32_t> elr;                 // eligible leader replicas
  std::vector<BrokerRegistration> brokers;  // indexed by broker id
};

class ControllerForTest {
 public:
  ControllerForTest(int32_t brokers, int32_t min_insync_replicas, bool has_elr);

  [[nodiscard]] size_t version() const { return states_.size() - 1; }
  [[nodiscard]] const Metadata& at(size_t version) const { return states_[version]; }
  [[nodiscard]] const Metadata& latest() const { return states_.back(); }

  // Registers a new incarnation of the broker, initially fenced. Returns its broker epoch.
  int64_t register_broker(int32_t broker);
  void fence(int32_t broker);
  void unfence(int32_t broker);
  // Elects the broker if it is in the ISR and unfenced. Reelecting the current leader bumps the leader epoch.
  void elect(int32_t broker);
  // Whether this broker can lose records without losing committed data, i.e. another broker is in the ISR or ELR.
  [[nodiscard]] bool may_lose_records(int32_t broker) const;
  // Reports that the broker has lost records and is no longer in sync.
  void report_lost_records(int32_t broker);
  // Handles AlterPartition. On success, latest() is the state for the response.
  protocol::ErrorCode alter_isr(int32_t from, int64_t broker_epoch, const IsrProposal& proposal);

 private:
  void remove_from_isr(Metadata& next, int32_t broker) const;
  void commit(Metadata next, std::optional<int32_t> data_loss_broker = {});

  size_t min_insync_replicas_;
  bool has_elr_;
  int64_t last_broker_epoch_ = 0;
  std::vector<Metadata> states_;
};

}  // namespace moldau::replication
