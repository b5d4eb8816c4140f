// Computes how an event changes a partition's replicas, leader, ISR and eligible leader replicas (ELR, KIP-966). A pure
// function from a partition and an event to a record, modeled on Kafka's PartitionChangeBuilder.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::controller {

// A partition's replicas. During a reassignment (KIP-455), `replicas` includes both `adding` and `removing`.
struct Assignment {
  std::vector<int32_t> replicas;
  std::vector<int32_t> adding;
  std::vector<int32_t> removing;
};

struct PartitionEvent {
  int32_t broker_to_remove = metadata::no_leader;            // leaves the ISR and cannot lead: fenced or stopping
  int32_t broker_to_add = metadata::no_leader;               // may lead although the image still shows it as fenced
  int32_t broker_shut_down_uncleanly = metadata::no_leader;  // leaves ISR and ELR, because it may have lost records
  int32_t directory_broker = metadata::no_leader;            // reported that its replica is now in `directory`
  Uuid directory = metadata::unassigned_directory;
  bool elects_preferred = false;            // elect the preferred replica if it is in sync
  bool accepts_lost_log = false;            // as a last resort, elect a broker whose log is corrupt or lost
  std::optional<std::vector<int32_t>> isr;  // proposed by the leader
  std::optional<metadata::LeaderRecoveryState> recovery_state;  // proposed by the leader
  std::optional<Assignment> assignment;                         // starts or cancels a reassignment
};

struct PartitionRules {
  std::function<bool(int32_t)> is_active;                          // neither fenced nor in controlled shutdown
  std::function<bool(int32_t, const Uuid&)> has_online_directory;  // for registered brokers
  std::function<Uuid(int32_t)> default_directory;                  // for a new replica on the broker
  const metadata::MetadataVersion* version = nullptr;
  int32_t min_insync_replicas = 1;
  bool eligible_leader_replicas = true;  // whether the feature is enabled
  bool unclean_leader_election = false;
};

// Whether the partition can end its reassignment with only these `replicas` and this `isr`. It cannot if that discards
// a replica with every committed record (in the ISR or the ELR), and leaves fewer than `min_insync_replicas` of those:
// one lost disk would then lose acknowledged records. Kafka only requires that one remains.
[[nodiscard]] bool keeps_enough_complete_replicas(const metadata::Partition& partition,
                                                  const std::vector<int32_t>& replicas, const std::vector<int32_t>& isr,
                                                  int32_t min_insync_replicas);

// Returns the PartitionChangeRecord for the event, or null if the event changes nothing.
[[nodiscard]] std::optional<metadata::MetadataRecord> partition_change(const Uuid& topic_id,
                                                                       const metadata::Partition& partition,
                                                                       const PartitionEvent& event,
                                                                       const PartitionRules& rules);

}  // namespace moldau::controller
