// AlterPartitionReassignments (KIP-455, KIP-860): starts and cancels partition reassignments.
//
// During a reassignment, a partition has both its old and new replicas. partition_change.cc removes the old replicas
// once the new replicas are in the ISR.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "controller/broker_lists.h"
#include "controller/controller.h"
#include "controller/partition_updater.h"
#include "metadata/config/schedule_rules.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::MetadataImage;
using metadata::Partition;
using protocol::AlterPartitionReassignmentsRequest;
using protocol::AlterPartitionReassignmentsResponse;
using protocol::ErrorCode;

namespace {

result<PartitionEvent, ApiError> cancellation_event(const std::string& topic, const Partition& partition,
                                                    int32_t min_insync_replicas, bool may_elect_uncleanly) {
  if (partition.adding_replicas.empty() && partition.removing_replicas.empty())
    return fail(metadata::default_error(ErrorCode::no_reassignment_in_progress));
  PartitionEvent event{.isr = without(partition.isr, partition.adding_replicas),
                       .assignment = Assignment{without(partition.replicas, partition.adding_replicas), {}, {}}};
  if (!event.isr->empty()) {
    if (may_elect_uncleanly ||
        keeps_enough_complete_replicas(partition, event.assignment->replicas, *event.isr, min_insync_replicas))
      return event;
    return fail(ApiError{ErrorCode::invalid_replica_assignment,
                         fmt::format("Unable to revert partition assignment for {}:{} because fewer than "
                                     "min.insync.replicas={} replicas would keep its latest records. Wait until its "
                                     "original replicas are in sync, or reassign it to brokers that are running.",
                                     topic, partition.index, min_insync_replicas)});
  }
  // None of the original replicas is in sync, so reverting may lose records.
  if (!may_elect_uncleanly || event.assignment->replicas.empty())
    return fail(ApiError{ErrorCode::invalid_replica_assignment,
                         fmt::format("Unable to revert partition assignment for {}:{} because it would require an "
                                     "unclean leader election.",
                                     topic, partition.index)});
  event.isr = {event.assignment->replicas.front()};
  return event;
}

result<PartitionEvent, ApiError> reassignment_event(const MetadataImage& image, const Partition& partition,
                                                    const Brokers& target, bool allow_replication_factor_change,
                                                    bool is_schedule) {
  if (auto error = check_manual_assignment(image, target, std::nullopt, is_schedule, partition.replicas))
    return fail(std::move(*error));
  const size_t factor = without(partition.replicas, partition.removing_replicas).size();
  if (!allow_replication_factor_change && target.size() != factor)
    return fail(ApiError{ErrorCode::invalid_replication_factor,
                         fmt::format("The replication factor is changed from {} to {}", factor, target.size())});
  Assignment assignment{.replicas = target,
                        .adding = without(target, without(partition.replicas, partition.adding_replicas)),
                        .removing = without(partition.replicas, target)};
  std::ranges::sort(assignment.adding);
  std::ranges::sort(assignment.removing);
  std::ranges::copy(assignment.removing, std::back_inserter(assignment.replicas));
  return PartitionEvent{.assignment = std::move(assignment)};
}

}  // namespace

ControllerResult<AlterPartitionReassignmentsResponse> Controller::handle(
    const AlterPartitionReassignmentsRequest& request, const RequestContext&) {
  ControllerResult<AlterPartitionReassignmentsResponse> outcome;
  if (request.topics.empty()) return outcome;
  outcome.response.error_message = std::nullopt;
  outcome.response.allow_replication_factor_change = request.allow_replication_factor_change;
  const MetadataImage& current = *image();
  PartitionUpdater updater(current, options_);

  const auto reassign = [&](const std::string& name, int32_t index,
                            const std::optional<Brokers>& target) -> result<void, ApiError> {
    const metadata::Topic* topic = current.find_topic(name);
    if (topic == nullptr)
      return fail(
          ApiError{ErrorCode::unknown_topic_or_partition, fmt::format("Unable to find a topic named {}.", name)});
    const Partition* partition = topic->find(index);
    if (partition == nullptr)
      return fail(
          ApiError{ErrorCode::unknown_topic_or_partition, fmt::format("Unable to find partition {}:{}.", name, index)});
    if (outcome.records.size() == max_records_per_request)
      return fail(ApiError{ErrorCode::policy_violation, "Unable to perform excessively large batch operation."});
    const bool may_elect_uncleanly =
        effective_unclean_leader_election(current, name, options_.default_unclean_leader_election_enable);
    const int32_t min_isr = effective_min_insync_replicas(current, name, options_.default_min_insync_replicas);
    const bool is_schedule = metadata::is_schedule_topic(current.find_configs(metadata::ResourceType::topic, name));
    MOLDAU_TRY(
        const PartitionEvent event,
        target ? reassignment_event(current, *partition, *target, request.allow_replication_factor_change, is_schedule)
               : cancellation_event(name, *partition, min_isr, may_elect_uncleanly));
    if (auto record = updater.change(*topic, *partition, event)) outcome.records.push_back(std::move(*record));
    return {};
  };

  for (const auto& topic_request : request.topics) {
    auto& topic_response = outcome.response.responses.emplace_back();
    topic_response.name = topic_request.name;
    for (const auto& partition_request : topic_request.partitions) {
      auto& result = topic_response.partitions.emplace_back();
      result.partition_index = partition_request.partition_index;
      result.error_message = std::nullopt;
      const auto status = reassign(topic_request.name, partition_request.partition_index, partition_request.replicas);
      if (status) continue;
      result.error_code = status.error().code;
      result.error_message = status.error().message;
    }
  }
  return outcome;
}

}  // namespace moldau::controller
