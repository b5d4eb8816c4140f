#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "controller/controller.h"
#include "metadata/config/mirror_settings.h"

namespace moldau::controller {

using metadata::ApiError;
using protocol::DeleteTopicsRequest;
using protocol::DeleteTopicsResponse;
using protocol::ErrorCode;

namespace {

// The topic names and ids in a request, before duplicates are rejected.
struct RequestedTopics {
  std::vector<std::string> names;
  std::vector<Uuid> ids;
};

template <class Value>
std::vector<Value> drop_duplicates(const std::vector<Value>& requested, const auto& on_duplicate) {
  std::map<Value, int> occurrences;
  for (const Value& value : requested) ++occurrences[value];
  for (const auto& [value, count] : occurrences)
    if (count > 1) on_duplicate(value);
  std::vector<Value> unique;
  for (const Value& value : requested)
    if (occurrences[value] == 1) unique.push_back(value);
  return unique;
}

}  // namespace

ControllerResult<DeleteTopicsResponse> Controller::handle(const DeleteTopicsRequest& request,
                                                          const RequestContext& context) {
  ControllerResult<DeleteTopicsResponse> outcome;
  const metadata::MetadataImage& current = *image();
  const auto respond = [&](std::optional<std::string> name, const Uuid& id, const ApiError& error) {
    DeleteTopicsResponse::DeletableTopicResult result;
    result.name = std::move(name);
    result.topic_id = id;
    result.error_code = error.code;
    if (!error.is_none()) result.error_message = error.message;
    outcome.response.responses.push_back(std::move(result));
  };

  if (!options_.delete_topic_enable) {
    const ApiError disabled = context.version < 3 ? ApiError{ErrorCode::invalid_request, "Topic deletion is disabled."}
                                                  : metadata::default_error(ErrorCode::topic_deletion_disabled);
    for (const std::string& name : request.topic_names) respond(name, {}, disabled);
    for (const auto& topic : request.topics) respond(topic.name, topic.topic_id, disabled);
    return outcome;
  }

  RequestedTopics requested;
  requested.names = request.topic_names;
  for (const auto& topic : request.topics) {
    if (!topic.name && topic.topic_id.is_zero()) {
      respond(std::nullopt, {}, {ErrorCode::invalid_request, "Neither topic name nor id were specified."});
    } else if (!topic.name) {
      requested.ids.push_back(topic.topic_id);
    } else if (topic.topic_id.is_zero()) {
      requested.names.push_back(*topic.name);
    } else {
      respond(topic.name, topic.topic_id,
              {ErrorCode::invalid_request, "You may not specify both topic name and topic id."});
    }
  }
  const auto names = drop_duplicates(requested.names, [&](const std::string& name) {
    respond(name, {}, {ErrorCode::invalid_request, "Duplicate topic name."});
  });
  std::set<Uuid> duplicate_ids;
  const auto ids = drop_duplicates(requested.ids, [&](const Uuid& id) {
    duplicate_ids.insert(id);
    respond(std::nullopt, id, {ErrorCode::invalid_request, "Duplicate topic id."});
  });

  std::map<Uuid, std::string> to_delete;
  for (const Uuid& id : ids) {
    if (const metadata::Topic* topic = current.find_topic(id)) {
      to_delete[id] = topic->name;
    } else {
      respond(std::nullopt, id, metadata::default_error(ErrorCode::unknown_topic_id));
    }
  }
  for (const std::string& name : names) {
    const metadata::Topic* topic = current.find_topic(name);
    if (topic == nullptr) {
      respond(name, {}, metadata::default_error(ErrorCode::unknown_topic_or_partition));
    } else if (duplicate_ids.contains(topic->id) || to_delete.contains(topic->id)) {
      to_delete.erase(topic->id);
      respond(name, topic->id,
              {ErrorCode::invalid_request, "The provided topic name maps to an ID that was already supplied."});
    } else {
      to_delete[topic->id] = name;
    }
  }
  MutationQuota quota = mutation_quota(context, 5);
  int32_t unused_epoch = metadata::unused_mirror_epoch(current);
  for (const auto& [id, name] : to_delete) {
    if (outcome.records.size() == max_records_per_request) {
      respond(name, id, {ErrorCode::policy_violation, "Unable to perform excessively large batch operation."});
      continue;
    }
    if (const ApiError error = metadata::check_not_mirrored(current, name, "be deleted"); !error.is_none()) {
      respond(name, id, error);
      continue;
    }
    if (const auto error = quota.charge(current.find_topic(id)->partitions.size())) {
      respond(name, id, *error);
      continue;
    }
    protocol::RemoveTopicRecord record;
    record.topic_id = id;
    outcome.records.push_back({std::move(record), 0});
    respond(name, id, {});
    if (metadata::mirror_config(current, name).state != metadata::MirrorState::none)
      for (const metadata::Partition& partition : current.find_topic(id)->partitions)
        unused_epoch = std::max(unused_epoch, partition.leader_epoch + 1);
  }
  if (unused_epoch > metadata::unused_mirror_epoch(current))
    outcome.records.push_back(
        {protocol::ConfigRecord{.resource_type = std::to_underlying(metadata::ResourceType::broker),
                                .name = std::string(metadata::unused_mirror_epoch_key),
                                .value = std::to_string(unused_epoch)},
         0});
  outcome.response.throttle_time_ms = quota.throttle_time_ms();
  return outcome;
}

}  // namespace moldau::controller
