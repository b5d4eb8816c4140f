// AlterPartition (KIP-497, KIP-903): a partition leader proposes a new ISR.
#include <algorithm>
#include <set>

#include "controller/broker_lists.h"
#include "controller/controller.h"
#include "controller/partition_updater.h"
#include "metadata/delta.h"

namespace moldau::controller {

using metadata::LeaderRecoveryState;
using metadata::MetadataImage;
using metadata::Partition;
using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;

namespace {

using IsrMembers = std::vector<AlterPartitionRequest::BrokerState>;

constexpr int16_t first_version_with_broker_epochs = 3;
constexpr int64_t unchecked_broker_epoch = -1;

IsrMembers proposed_isr(const AlterPartitionRequest::PartitionData& partition_request, int16_t version) {
  if (version >= first_version_with_broker_epochs) return partition_request.new_isr_with_epochs;
  IsrMembers members;
  for (const int32_t broker : partition_request.new_isr) members.push_back({broker, unchecked_broker_epoch, {}});
  return members;
}

std::vector<int32_t> ids_of(const IsrMembers& members) {
  std::vector<int32_t> ids;
  for (const auto& member : members) ids.push_back(member.broker_id);
  return ids;
}

// Validates the request's leader epoch and partition epoch. The checks run in Kafka's order, because the leader reacts
// to each error code differently.
ErrorCode check_epochs(const Partition& partition, int32_t sender,
                       const AlterPartitionRequest::PartitionData& partition_request) {
  // If the sender has seen newer metadata than this controller has, this controller is no longer the active controller.
  if (partition_request.leader_epoch > partition.leader_epoch ||
      partition_request.partition_epoch > partition.partition_epoch)
    return ErrorCode::not_controller;
  if (partition_request.leader_epoch < partition.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (sender != partition.leader) return ErrorCode::invalid_request;
  // The partition epoch makes the ISR update a compare-and-set. Without this check, a proposal based on older state
  // could undo a concurrent change, such as the removal of a fenced broker from the ISR (KIP-497).
  if (partition_request.partition_epoch < partition.partition_epoch) return ErrorCode::invalid_update_version;
  return ErrorCode::none;
}

bool is_valid_isr(const Partition& partition, const std::vector<int32_t>& isr, int8_t recovery_state) {
  const std::set<int32_t> distinct(isr.begin(), isr.end());
  if (distinct.size() != isr.size() || !distinct.contains(partition.leader)) return false;
  if (!std::ranges::all_of(isr, [&](int32_t broker) { return partition.has_replica(broker); })) return false;
  if (recovery_state == static_cast<int8_t>(LeaderRecoveryState::recovered)) return true;
  // KIP-704: while the leader is recovering from an unclean election it must be the only ISR member, and a recovered
  // partition cannot go back to RECOVERING.
  return recovery_state == static_cast<int8_t>(LeaderRecoveryState::recovering) && isr.size() == 1 &&
         partition.leader_recovery_state == LeaderRecoveryState::recovering;
}

// Fenced and shutting-down brokers may not join the ISR (KIP-841). A broker that restarted after the leader saw it
// catch up may have lost records, so its broker epoch must also be unchanged (KIP-903).
bool is_eligible(const MetadataImage& image, const AlterPartitionRequest::BrokerState& member) {
  if (!image.is_active(member.broker_id)) return false;
  return member.broker_epoch == unchecked_broker_epoch ||
         member.broker_epoch == image.find_broker(member.broker_id)->epoch;
}

void fill_partition_response(const Partition& partition, AlterPartitionResponse::PartitionData& response) {
  response.leader_id = partition.leader;
  response.leader_epoch = partition.leader_epoch;
  response.isr = partition.isr;
  response.leader_recovery_state = static_cast<int8_t>(partition.leader_recovery_state);
  response.partition_epoch = partition.partition_epoch;
}

}  // namespace

ControllerResult<AlterPartitionResponse> Controller::handle(const AlterPartitionRequest& request,
                                                            const RequestContext& context) {
  ControllerResult<AlterPartitionResponse> outcome;
  if (request.topics.empty()) return outcome;  // like Kafka, skip even the broker epoch check
  const MetadataImage& current = *image();
  const metadata::Broker* sender = current.find_broker(request.broker_id);
  if (sender == nullptr || sender->epoch != request.broker_epoch) {
    outcome.response.error_code = ErrorCode::stale_broker_epoch;
    return outcome;
  }
  PartitionUpdater updater(current, options_);
  const auto alter = [&](const metadata::Topic& topic, const AlterPartitionRequest::PartitionData& partition_request,
                         AlterPartitionResponse::PartitionData& result) {
    const Partition* partition = topic.find(partition_request.partition_index);
    if (partition == nullptr) return ErrorCode::unknown_topic_or_partition;
    if (const ErrorCode error = check_epochs(*partition, sender->id, partition_request); error != ErrorCode::none)
      return error;
    const IsrMembers members = proposed_isr(partition_request, context.version);
    std::vector<int32_t> isr = ids_of(members);
    if (!is_valid_isr(*partition, isr, partition_request.leader_recovery_state)) return ErrorCode::invalid_request;
    if (!std::ranges::all_of(members, [&](const auto& member) { return is_eligible(current, member); }))
      return ErrorCode::ineligible_replica;
    const auto joins_while_offline = [&](int32_t id) {
      return !contains(partition->isr, id) &&
             !current.find_broker(id)->has_online_directory(partition->directory_of(id));
    };
    if (std::ranges::any_of(isr, joins_while_offline)) return ErrorCode::ineligible_replica;

    auto record =
        updater.change(topic, *partition,
                       {.isr = std::move(isr),
                        .recovery_state = static_cast<LeaderRecoveryState>(partition_request.leader_recovery_state)});
    if (!record) {
      fill_partition_response(*partition, result);
      return ErrorCode::none;
    }
    const Partition next =
        metadata::with_change(*partition, std::get<protocol::PartitionChangeRecord>(record->message));
    outcome.records.push_back(std::move(*record));
    // The new ISR may complete a reassignment that removes this leader.
    if (next.leader != sender->id) return ErrorCode::new_leader_elected;
    fill_partition_response(next, result);
    return ErrorCode::none;
  };

  for (const auto& topic_request : request.topics) {
    auto& topic_response = outcome.response.topics.emplace_back();
    topic_response.topic_id = topic_request.topic_id;
    const metadata::Topic* topic = current.find_topic(topic_request.topic_id);
    for (const auto& partition_request : topic_request.partitions) {
      auto& result = topic_response.partitions.emplace_back();
      result.partition_index = partition_request.partition_index;
      result.error_code = topic == nullptr ? ErrorCode::unknown_topic_id : alter(*topic, partition_request, result);
    }
  }
  return outcome;
}

}  // namespace moldau::controller
