// How an event changes one partition: its replicas, leader, ISR and eligible leader replicas (ELR, KIP-966). A pure
// function from a partition and an event to a record. It follows Kafka's PartitionChangeBuilder.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::controller {

// The replicas of a partition. While it moves to other brokers (KIP-455), `adding` and `removing` are not empty, and
// `replicas` contains both.
struct Assignment {
  std::vector<int32_t> replicas;
  std::vector<int32_t> adding;
  std::vector<int32_t> removing;
};

struct PartitionEvent {
  int32_t broker_to_remove = metadata::no_leader;            // leaves the ISR and cannot lead: fenced or stopping
  int32_t broker_to_add = metadata::no_leader;               // may lead although the image still shows it as fenced
  int32_t broker_shut_down_uncleanly = metadata::no_leader;  // leaves ISR and ELR, because it may have lost records
  int32_t broker_of_directory = metadata::no_leader;         // now has its replica in `directory`
  Uuid directory = metadata::unassigned_directory;
  bool elects_preferred = false;            // the first replica leads if it is in sync, whoever does now
  bool accepts_lost_log = false;            // as a last resort, a broker leads whose log is damaged or gone
  std::optional<std::vector<int32_t>> isr;  // as the leader proposes it
  std::optional<metadata::LeaderRecoveryState> recovery_state;  // likewise
  std::optional<Assignment> assignment;                         // a reassignment begins or is cancelled
};

struct PartitionRules {
  std::function<bool(int32_t)> is_active;                          // according to the image, the broker may lead
  std::function<bool(int32_t, const Uuid&)> has_online_directory;  // for registered brokers
  std::function<Uuid(int32_t)> default_directory;                  // of a broker's new replica
  const metadata::MetadataVersion* version = nullptr;
  int32_t min_insync_replicas = 1;
  bool eligible_leader_replicas = true;  // whether the feature is enabled
  bool unclean_leader_election = false;
};

// Null if the event changes nothing.
[[nodiscard]] std::optional<metadata::MetadataRecord> partition_change(const Uuid& topic_id,
                                                                       const metadata::Partition& partition,
                                                                       const PartitionEvent& event,
                                                                       const PartitionRules& rules);

}  // namespace moldau::controller
