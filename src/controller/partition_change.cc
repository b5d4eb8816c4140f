#include "controller/partition_change.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "controller/broker_lists.h"

namespace moldau::controller {

using metadata::LeaderRecoveryState;
using metadata::no_leader;
using metadata::Partition;

namespace {

struct TargetState {
  Assignment assignment;
  std::vector<Uuid> directories;  // one per replica
  Brokers isr;
  Brokers elr;
  int32_t leader = no_leader;
  bool is_unclean = false;
};

// A reassignment completes once the adding replicas are in the ISR, so a retained replica that is offline does not
// block completion (KAFKA-19975). A reassignment that lowers the replication factor waits for all target replicas,
// because completing earlier could shrink the ISR.
void complete_reassignment(const Partition& partition, const PartitionRules& rules, TargetState& target) {
  const Assignment& current = target.assignment;
  if (current.adding.empty() && current.removing.empty()) return;
  Brokers replicas = without(current.replicas, current.removing);
  Brokers isr = without(target.isr, current.removing);
  const bool lowers_replication_factor = current.adding.size() < current.removing.size();
  if (isr.empty() || !contains_all(isr, lowers_replication_factor ? replicas : current.adding)) return;
  if (!keeps_enough_complete_replicas(partition, replicas, isr, rules.min_insync_replicas)) return;
  target.assignment = {.replicas = std::move(replicas), .adding = {}, .removing = {}};
  target.isr = std::move(isr);
}

// KIP-966: while the ISR is below min.insync.replicas the high watermark cannot advance, so replicas that leave the ISR
// still have every committed record and join the ELR. A broker that shut down uncleanly is excluded, because it may
// have lost unflushed records.
Brokers next_elr(const Partition& partition, const TargetState& target, const PartitionEvent& event,
                 const PartitionRules& rules) {
  const Brokers& replicas = target.assignment.replicas;
  const int32_t required = std::min(rules.min_insync_replicas, static_cast<int32_t>(replicas.size()));
  if (!rules.eligible_leader_replicas || static_cast<int32_t>(target.isr.size()) >= required) return {};
  Brokers elr;
  const auto add = [&](int32_t broker) {
    if (contains(replicas, broker) && !contains(target.isr, broker) && !contains(elr, broker) &&
        broker != event.broker_shut_down_uncleanly)
      elr.push_back(broker);
  };
  std::ranges::for_each(partition.eligible_leader_replicas, add);
  std::ranges::for_each(partition.isr, add);
  std::ranges::sort(elr);
  return elr;
}

TargetState target_state(const Partition& partition, const PartitionEvent& event, const PartitionRules& rules) {
  TargetState target;
  target.assignment =
      event.assignment.value_or(Assignment{partition.replicas, partition.adding_replicas, partition.removing_replicas});
  for (const int32_t broker : event.isr ? *event.isr : partition.isr)
    if (broker != event.broker_to_remove && broker != event.broker_shut_down_uncleanly) target.isr.push_back(broker);
  complete_reassignment(partition, rules, target);
  for (const int32_t broker : target.assignment.replicas) {
    if (broker == event.directory_broker)
      target.directories.push_back(event.directory);
    else
      target.directories.push_back(partition.has_replica(broker) ? partition.directory_of(broker)
                                                                 : rules.default_directory(broker));
  }
  target.elr = next_elr(partition, target, event, rules);
  return target;
}

void elect(const Partition& partition, const PartitionEvent& event, const PartitionRules& rules, TargetState& target) {
  const Brokers& replicas = target.assignment.replicas;
  const auto is_log_online = [&](int32_t broker) {
    const auto index = static_cast<size_t>(std::ranges::find(replicas, broker) - replicas.begin());
    return index >= target.directories.size() || rules.has_online_directory(broker, target.directories[index]);
  };
  const auto may_lead = [&](int32_t broker) {
    return is_log_online(broker) && broker != event.broker_to_remove && broker != event.broker_shut_down_uncleanly &&
           (broker == event.broker_to_add || rules.is_active(broker));
  };
  // Only ISR and ELR members are known to have every committed record. Electing any other replica may lose data.
  const auto is_clean_candidate = [&](int32_t broker) {
    return (contains(target.isr, broker) || (target.isr.empty() && contains(target.elr, broker))) && may_lead(broker);
  };
  if (event.elects_preferred && is_clean_candidate(replicas.front())) {
    target.leader = replicas.front();
    return;
  }
  if (partition.leader != no_leader && is_clean_candidate(partition.leader)) {
    target.leader = partition.leader;
    return;
  }
  if (const auto found = std::ranges::find_if(replicas, is_clean_candidate); found != replicas.end()) {
    target.leader = *found;
    return;
  }
  // If the ISR and the ELR are both empty, the last known leader most likely has the most complete log. It may still
  // have lost records, so the election counts as unclean.
  if (rules.eligible_leader_replicas && target.isr.empty() && target.elr.empty() &&
      partition.last_known_elr.size() == 1 && may_lead(partition.last_known_elr.front())) {
    target.leader = partition.last_known_elr.front();
    target.is_unclean = true;
    return;
  }
  if (!rules.unclean_leader_election) return;
  auto found = std::ranges::find_if(replicas, may_lead);
  if (found == replicas.end() && event.accepts_lost_log) {
    found = std::ranges::find_if(replicas, rules.is_active);
    if (found != replicas.end())
      target.directories.at(static_cast<size_t>(found - replicas.begin())) = rules.default_directory(*found);
  }
  if (found == replicas.end()) return;
  target.leader = *found;
  target.is_unclean = true;
}

// Writes the election result to `record`. A leader elected from the ELR is also moved from the target ELR to the target
// ISR.
void write_leader(const Partition& partition, TargetState& target, protocol::PartitionChangeRecord& record) {
  if (target.leader == partition.leader) {
    // Setting the leader bumps the leader epoch, which fences fetches from the removed replicas.
    if (!contains_all(target.assignment.replicas, partition.replicas)) record.leader = partition.leader;
    return;
  }
  record.leader = target.leader;
  if (contains(target.elr, target.leader)) {
    target.isr = {target.leader};
    std::erase(target.elr, target.leader);
  }
  if (!target.is_unclean) return;
  target.elr.clear();
  record.isr = Brokers{target.leader};
  if (partition.leader_recovery_state != LeaderRecoveryState::recovering)
    record.leader_recovery_state = static_cast<int8_t>(LeaderRecoveryState::recovering);
}

void write_assignment(const Partition& partition, const TargetState& target, const PartitionRules& rules,
                      protocol::PartitionChangeRecord& record) {
  if (rules.version->has_directory_assignment() && target.directories != partition.directories)
    record.directories = target.directories;
  if (target.assignment.replicas != partition.replicas) record.replicas = target.assignment.replicas;
  if (target.assignment.removing != partition.removing_replicas) record.removing_replicas = target.assignment.removing;
  if (target.assignment.adding != partition.adding_replicas) record.adding_replicas = target.assignment.adding;
}

void write_last_known_leader(const Partition& partition, protocol::PartitionChangeRecord& record) {
  const bool keeps_leader = partition.leader != no_leader && record.leader != no_leader;
  if (record.isr && record.isr->empty()) {
    if (partition.leader != no_leader && partition.last_known_elr != Brokers{partition.leader})
      record.last_known_elr = Brokers{partition.leader};
  } else if ((record.leader >= 0 || keeps_leader) && !partition.last_known_elr.empty()) {
    record.last_known_elr = Brokers{};
  }
}

}  // namespace

bool keeps_enough_complete_replicas(const Partition& partition, const Brokers& replicas, const Brokers& isr,
                                    int32_t min_insync_replicas) {
  const Brokers& elr = partition.eligible_leader_replicas;
  const auto kept =
      std::ranges::count_if(replicas, [&](int32_t broker) { return contains(isr, broker) || contains(elr, broker); });
  return kept >=
         std::min<int64_t>({std::ssize(partition.isr) + std::ssize(elr), std::ssize(replicas), min_insync_replicas});
}

std::optional<metadata::MetadataRecord> partition_change(const Uuid& topic_id, const Partition& partition,
                                                         const PartitionEvent& event, const PartitionRules& rules) {
  TargetState target = target_state(partition, event, rules);
  elect(partition, event, rules, target);

  protocol::PartitionChangeRecord record;
  record.topic_id = topic_id;
  record.partition_id = partition.index;
  const protocol::PartitionChangeRecord no_change = record;
  write_leader(partition, target, record);
  write_assignment(partition, target, rules, record);
  if (target.elr != partition.eligible_leader_replicas) record.eligible_leader_replicas = target.elr;
  // Without the ELR feature, the last member stays in the ISR even when it is offline. Otherwise no replica would
  // qualify for a clean election later.
  if (!record.isr && target.isr != partition.isr && (!target.isr.empty() || rules.eligible_leader_replicas))
    record.isr = target.isr;
  if (rules.version->is_leader_epoch_bumped_on_isr_shrink() && record.leader == no_change.leader && record.isr &&
      !contains_all(*record.isr, partition.isr))
    record.leader = partition.leader;
  if (rules.eligible_leader_replicas) write_last_known_leader(partition, record);
  if (event.recovery_state && *event.recovery_state != partition.leader_recovery_state)
    record.leader_recovery_state = static_cast<int8_t>(*event.recovery_state);
  if (record == no_change) return std::nullopt;
  return metadata::MetadataRecord{std::move(record), rules.version->partition_record_version};
}

}  // namespace moldau::controller
