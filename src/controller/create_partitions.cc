#include <fmt/format.h>

#include <map>
#include <string_view>
#include <utility>

#include "controller/controller.h"
#include "controller/partition_assignment.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/snapshot_records.h"
#include "protocol/topic_name.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::MetadataImage;
using protocol::CreatePartitionsRequest;
using protocol::CreatePartitionsResponse;
using protocol::ErrorCode;

namespace {

using PartitionsTopic = CreatePartitionsRequest::CreatePartitionsTopic;
using NewPartitionCounts = std::map<std::string_view, int32_t>;  // partition counts accepted so far in this request

const metadata::Topic* find_schedule_target(const MetadataImage& image, std::string_view topic) {
  return image.find_topic(metadata::schedule_target(image.find_configs(metadata::ResourceType::topic, topic)));
}

std::optional<ApiError> check_target_partition_count(const MetadataImage& image, const PartitionsTopic& request,
                                                     const NewPartitionCounts& new_counts) {
  const metadata::Topic* target = find_schedule_target(image, request.name);
  if (target == nullptr) return std::nullopt;
  const auto found = new_counts.find(target->name);
  const int32_t available = found != new_counts.end() ? found->second : static_cast<int32_t>(target->partitions.size());
  if (request.count <= available) return std::nullopt;
  return ApiError{
      ErrorCode::invalid_partitions,
      fmt::format("The target '{}' has only {} partition(s). Add partitions to it first.", target->name, available)};
}

result<std::vector<metadata::Partition>, ApiError> assigned_partitions(const MetadataImage& image,
                                                                       const PartitionsTopic& request, int32_t first,
                                                                       size_t replication_factor, bool is_schedule) {
  std::vector<metadata::Partition> partitions;
  for (const auto& assignment : *request.assignments) {
    const int32_t index = first + static_cast<int32_t>(partitions.size());
    if (auto error = check_manual_assignment(image, assignment.broker_ids, replication_factor, is_schedule))
      return fail(std::move(*error));
    auto partition = new_partition(image, index, assignment.broker_ids);
    if (!partition)
      return fail(ApiError{ErrorCode::invalid_replica_assignment,
                           fmt::format("All brokers specified in the manual partition assignment for partition {} are "
                                       "fenced or in controlled shutdown.",
                                       index)});
    partitions.push_back(std::move(*partition));
  }
  return partitions;
}

result<std::vector<metadata::Partition>, ApiError> new_partitions(const MetadataImage& image,
                                                                  const PartitionsTopic& request, size_t max_additional,
                                                                  const NewPartitionCounts& new_counts,
                                                                  MutationQuota& quota,
                                                                  const std::function<uint64_t()>& random) {
  const metadata::Topic* topic = image.find_topic(request.name);
  if (topic == nullptr) return fail(metadata::default_error(ErrorCode::unknown_topic_or_partition));
  const auto current_count = static_cast<int32_t>(topic->partitions.size());
  if (request.count == current_count)
    return fail(
        ApiError{ErrorCode::invalid_partitions, fmt::format("Topic already has {} partition(s).", current_count)});
  if (request.count < current_count)
    return fail(ApiError{ErrorCode::invalid_partitions,
                         fmt::format("The topic {} currently has {} partition(s); {} would not be an increase.",
                                     request.name, current_count, request.count)});
  if (protocol::is_internal_topic(request.name))
    return fail(ApiError{ErrorCode::invalid_topic_exception,
                         fmt::format("The partition count of {} cannot change: groups and transactions would move to "
                                     "coordinators that do not have their state.",
                                     request.name)});
  if (ApiError error = metadata::check_not_mirrored(image, request.name, "get partitions"); !error.is_none())
    return fail(std::move(error));
  if (auto error = check_target_partition_count(image, request, new_counts)) return fail(std::move(*error));
  const int32_t additional = request.count - current_count;
  if (request.assignments && request.assignments->size() != static_cast<size_t>(additional))
    return fail(ApiError{ErrorCode::invalid_replica_assignment,
                         fmt::format("Attempted to add {} additional partition(s), but only {} assignment(s) were "
                                     "specified.",
                                     additional, request.assignments->size())});
  if (static_cast<size_t>(additional) > max_additional)
    return fail(
        ApiError{ErrorCode::policy_violation,
                 fmt::format("Unable to perform excessively large batch operation: at most {} partitions can be "
                             "added by one request.",
                             max_records_per_request)});
  if (auto error = quota.charge(static_cast<size_t>(additional))) return fail(std::move(*error));
  const size_t replication_factor = topic->partitions.empty() ? 1 : topic->partitions.front().replicas.size();
  const bool is_schedule = metadata::is_schedule_topic(image.find_configs(metadata::ResourceType::topic, request.name));
  auto added = request.assignments ? assigned_partitions(image, request, current_count, replication_factor, is_schedule)
                                   : placed_partitions(image, current_count, additional,
                                                       static_cast<int16_t>(replication_factor), is_schedule, random);
  // In a former mirror topic, a lower epoch would mark records as the source's.
  const int32_t first_epoch = std::max(metadata::mirror_config(image, request.name).epoch, 0);
  if (added)
    for (metadata::Partition& partition : *added) partition.leader_epoch = first_epoch;
  return added;
}

}  // namespace

ControllerResult<CreatePartitionsResponse> Controller::handle(const CreatePartitionsRequest& request,
                                                              const RequestContext& context) {
  ControllerResult<CreatePartitionsResponse> outcome;
  const MetadataImage& current = *image();
  const auto respond = [&](const std::string& name, const ApiError& error) {
    CreatePartitionsResponse::CreatePartitionsTopicResult result;
    result.name = name;
    result.error_code = error.code;
    if (!error.is_none()) result.error_message = error.message;
    outcome.response.results.push_back(std::move(result));
  };

  MutationQuota quota = mutation_quota(context, 3);
  std::map<std::string_view, int> occurrences;
  for (const PartitionsTopic& topic : request.topics) ++occurrences[topic.name];
  for (const auto& [name, times] : occurrences)
    if (times > 1) respond(std::string(name), {ErrorCode::invalid_request, "Duplicate topic name."});

  NewPartitionCounts new_counts;
  // Process schedule topics last, because the same request may add partitions to their target topics.
  for (const bool with_target : {false, true})
    for (const PartitionsTopic& topic : request.topics) {
      if (occurrences[topic.name] > 1 || (find_schedule_target(current, topic.name) != nullptr) != with_target)
        continue;
      auto partitions = new_partitions(current, topic, max_records_per_request - outcome.records.size(), new_counts,
                                       quota, options_.random);
      if (!partitions) {
        respond(topic.name, partitions.error());
        continue;
      }
      const Uuid& id = current.find_topic(topic.name)->id;
      for (const metadata::Partition& partition : *partitions)
        outcome.records.push_back(metadata::partition_record(id, partition, current.metadata_version()));
      new_counts[topic.name] = topic.count;
      respond(topic.name, {});
    }
  outcome.response.throttle_time_ms = quota.throttle_time_ms();
  if (request.validate_only) outcome.records.clear();
  return outcome;
}

}  // namespace moldau::controller
