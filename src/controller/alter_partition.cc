// AlterPartition (KIP-497, KIP-903): a partition leader proposes a new ISR.
#include <algorithm>
#include <set>

#include "base/mutant.h"
#include "controller/controller.h"
#include "controller/partition_sweep.h"
#include "metadata/delta.h"

namespace moldau::controller {

using metadata::LeaderRecoveryState;
using metadata::MetadataImage;
using metadata::Partition;
using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;

namespace {

using Members = std::vector<AlterPartitionRequest::BrokerState>;

constexpr int16_t first_version_with_broker_epochs = 3;
constexpr int64_t unchecked_broker_epoch = -1;

Members proposed_isr(const AlterPartitionRequest::PartitionData& asked, int16_t version) {
  if (version >= first_version_with_broker_epochs) return asked.new_isr_with_epochs;
  Members members;
  for (const int32_t broker : asked.new_isr) members.push_back({broker, unchecked_broker_epoch, {}});
  return members;
}

std::vector<int32_t> ids_of(const Members& members) {
  std::vector<int32_t> ids;
  for (const auto& member : members) ids.push_back(member.broker_id);
  return ids;
}

// Checked in Kafka's order, because the leader reacts to each error differently.
ErrorCode check_epochs(const Partition& partition, int32_t sender, const AlterPartitionRequest::PartitionData& asked) {
  // The sender has seen newer metadata than this controller, which must therefore have been deposed.
  if (asked.leader_epoch > partition.leader_epoch || asked.partition_epoch > partition.partition_epoch)
    return ErrorCode::not_controller;
  if (asked.leader_epoch < partition.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (sender != partition.leader) return ErrorCode::invalid_request;
  // The partition epoch makes this a compare-and-set. A proposal based on older state could undo a concurrent change,
  // such as the removal of a fenced broker from the ISR (KIP-497).
  if (asked.partition_epoch < partition.partition_epoch && !MOLDAU_MUTANT("stale-isr-taken"))
    return ErrorCode::invalid_update_version;
  return ErrorCode::none;
}

bool is_possible(const Partition& partition, const std::vector<int32_t>& isr, int8_t recovery_state) {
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
  if (!image.is_active(member.broker_id) && !MOLDAU_MUTANT("fenced-broker-joins-isr")) return false;
  return member.broker_epoch == unchecked_broker_epoch || MOLDAU_MUTANT("broker-epoch-not-checked") ||
         member.broker_epoch == image.find_broker(member.broker_id)->epoch;
}

void describe(const Partition& partition, AlterPartitionResponse::PartitionData& answer) {
  answer.leader_id = partition.leader;
  answer.leader_epoch = partition.leader_epoch;
  answer.isr = partition.isr;
  answer.leader_recovery_state = static_cast<int8_t>(partition.leader_recovery_state);
  answer.partition_epoch = partition.partition_epoch;
}

}  // namespace

Answer<AlterPartitionResponse> Controller::handle(const AlterPartitionRequest& request, const RequestContext& context) {
  Answer<AlterPartitionResponse> answer;
  if (request.topics.empty()) return answer;  // like Kafka, skip even the broker epoch check
  const MetadataImage& now = *image();
  const metadata::Broker* sender = now.find_broker(request.broker_id);
  if (sender == nullptr || sender->epoch != request.broker_epoch) {
    answer.response.error_code = ErrorCode::stale_broker_epoch;
    return answer;
  }
  PartitionSweep sweep(now, options_);
  const auto alter = [&](const metadata::Topic& topic, const AlterPartitionRequest::PartitionData& asked,
                         AlterPartitionResponse::PartitionData& result) {
    const Partition* partition = topic.find(asked.partition_index);
    if (partition == nullptr) return ErrorCode::unknown_topic_or_partition;
    if (const ErrorCode error = check_epochs(*partition, sender->id, asked); error != ErrorCode::none) return error;
    const Members members = proposed_isr(asked, context.version);
    std::vector<int32_t> isr = ids_of(members);
    if (!is_possible(*partition, isr, asked.leader_recovery_state)) return ErrorCode::invalid_request;
    if (!std::ranges::all_of(members, [&](const auto& member) { return is_eligible(now, member); }))
      return ErrorCode::ineligible_replica;

    auto record = sweep.change(
        topic, *partition,
        {.isr = std::move(isr), .recovery_state = static_cast<LeaderRecoveryState>(asked.leader_recovery_state)});
    if (!record) {
      describe(*partition, result);
      return ErrorCode::none;
    }
    const Partition next =
        metadata::with_change(*partition, std::get<protocol::PartitionChangeRecord>(record->message));
    answer.records.push_back(std::move(*record));
    // The new ISR may complete a reassignment that removes this leader.
    if (next.leader != sender->id) return ErrorCode::new_leader_elected;
    describe(next, result);
    return ErrorCode::none;
  };

  for (const auto& asked_topic : request.topics) {
    auto& topic_answer = answer.response.topics.emplace_back();
    topic_answer.topic_id = asked_topic.topic_id;
    const metadata::Topic* topic = now.find_topic(asked_topic.topic_id);
    for (const auto& asked : asked_topic.partitions) {
      auto& result = topic_answer.partitions.emplace_back();
      result.partition_index = asked.partition_index;
      result.error_code = topic == nullptr ? ErrorCode::unknown_topic_id : alter(*topic, asked, result);
    }
  }
  return answer;
}

}  // namespace moldau::controller
