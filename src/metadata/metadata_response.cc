#include "metadata/metadata_response.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "protocol/error_code.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {

using protocol::ErrorCode;
using protocol::MetadataRequest;
using protocol::MetadataResponse;

namespace {

using ResponseTopic = MetadataResponse::MetadataResponseTopic;
using ResponsePartition = MetadataResponse::MetadataResponsePartition;

constexpr int16_t first_version_with_topic_ids_in_request = 12;
constexpr int16_t last_version_with_cluster_operations = 10;

// Returns the brokers that are unfenced and have this listener. Metadata v0 omits all other replicas, and reports
// REPLICA_NOT_AVAILABLE for the partition.
std::vector<int32_t> visible_brokers(const MetadataImage& image, const std::vector<int32_t>& brokers,
                                     std::string_view listener) {
  std::vector<int32_t> visible;
  for (const int32_t broker : brokers)
    if (is_visible(image, broker, listener)) visible.push_back(broker);
  return visible;
}

ResponsePartition describe(const MetadataImage& image, const Partition& partition, const ClientView& view) {
  ResponsePartition description;
  description.partition_index = partition.index;
  description.leader_epoch = partition.leader_epoch;
  description.replica_nodes = partition.replicas;
  description.isr_nodes = partition.isr;
  if (view.version == 0) {
    description.replica_nodes = visible_brokers(image, partition.replicas, view.listener);
    description.isr_nodes = visible_brokers(image, partition.isr, view.listener);
  }
  description.offline_replicas = offline_replicas(image, partition, view.listener);
  ErrorCode error = ErrorCode::none;
  if (visible_endpoint(image, partition.leader, view.listener) != nullptr) {
    description.leader_id = partition.leader;
    const bool lacks_replicas = description.replica_nodes.size() < partition.replicas.size() ||
                                description.isr_nodes.size() < partition.isr.size();
    if (lacks_replicas) error = ErrorCode::replica_not_available;
  } else {
    description.leader_id = no_leader;
    const bool is_listener_missing = image.find_broker(partition.leader) != nullptr && view.version >= 6;
    error = is_listener_missing ? ErrorCode::listener_not_found : ErrorCode::leader_not_available;
  }
  description.error_code = error;
  return description;
}

ResponseTopic describe(const MetadataImage& image, const Topic& topic, const ClientView& view) {
  ResponseTopic description;
  description.name = topic.name;
  description.topic_id = topic.id;
  description.is_internal = protocol::is_internal_topic(topic.name);
  description.partitions.reserve(topic.partitions.size());
  for (const Partition& partition : topic.partitions)
    description.partitions.push_back(describe(image, partition, view));
  return description;
}

ResponseTopic error_topic(std::optional<std::string> name, const Uuid& id, ErrorCode error) {
  ResponseTopic topic;
  topic.is_internal = name && protocol::is_internal_topic(*name);
  topic.name = std::move(name);
  topic.topic_id = id;
  topic.error_code = error;
  return topic;
}

bool is_malformed(const MetadataRequest& request, int16_t version) {
  return version < first_version_with_topic_ids_in_request && request.topics &&
         std::ranges::any_of(
             *request.topics, [](const auto& topic) { return !topic.name || !topic.topic_id.is_zero(); });
}

// Adds the unfenced brokers, and reports one of them as the controller. Clients send their next Metadata request to a
// listed broker, so if all brokers are fenced (as after a full cluster restart), this lists the fenced ones and no
// controller.
void add_brokers(const MetadataImage& image, const ClientView& view, MetadataResponse& response) {
  response.controller_id = visible_controller(image, view);
  const bool are_all_fenced = response.controller_id < 0;
  for (const auto& [id, broker] : image.brokers) {
    const Endpoint* endpoint = broker->find_endpoint(view.listener);
    if (endpoint != nullptr && (!broker->fenced || are_all_fenced))
      response.brokers.push_back({id, endpoint->host, endpoint->port, broker->rack, {}});
  }
}

void add_by_id(const std::set<Uuid>& ids, const MetadataImage& image, const ClientView& view,
               MetadataResponse& response) {
  std::vector<ResponseTopic> unauthorized;
  for (const Uuid& id : ids)
    if (image.find_topic(id) == nullptr)
      response.topics.push_back(error_topic(std::nullopt, id, ErrorCode::unknown_topic_id));
  for (const Uuid& id : ids) {
    const Topic* topic = image.find_topic(id);
    if (topic == nullptr) continue;
    if (view.access.may_describe_topic(topic->name, true))
      response.topics.push_back(describe(image, *topic, view));
    else  // return the topic ID, which the client already knows, but not the name
      unauthorized.push_back(error_topic(std::nullopt, id, ErrorCode::topic_authorization_failed));
  }
  std::ranges::move(unauthorized, std::back_inserter(response.topics));
}

// Adds existing topics, then missing ones, then those that the client may not create or describe. If `may_create`,
// returns the names of the topics to create.
std::vector<std::string> add_by_name(const MetadataRequest& request, const MetadataImage& image, const ClientView& view,
                                     bool may_create, MetadataResponse& response) {
  std::set<std::string_view> seen;
  std::vector<std::string> absent;
  std::vector<ResponseTopic> not_creatable;
  std::vector<ResponseTopic> unauthorized;
  for (const auto& topic : *request.topics) {
    if (!topic.name || !seen.insert(*topic.name).second) continue;
    if (!view.access.may_describe_topic(*topic.name, true)) {
      // Do not reveal whether the topic exists or is internal.
      unauthorized.push_back(error_topic(topic.name, {}, ErrorCode::topic_authorization_failed));
      unauthorized.back().is_internal = false;
    } else if (const Topic* found = image.find_topic(*topic.name)) {
      response.topics.push_back(describe(image, *found, view));
    } else if (may_create && !view.access.may_create_topic(*topic.name)) {
      not_creatable.push_back(error_topic(topic.name, {}, ErrorCode::topic_authorization_failed));
    } else {
      absent.push_back(*topic.name);
    }
  }
  std::vector<std::string> creatable_names;
  for (const std::string& name : absent) {
    const bool is_valid = !protocol::topic_name_error(name);
    response.topics.push_back(
        error_topic(name, {}, is_valid ? ErrorCode::unknown_topic_or_partition : ErrorCode::invalid_topic_exception));
    if (is_valid && may_create) creatable_names.push_back(name);
  }
  std::ranges::move(not_creatable, std::back_inserter(response.topics));
  std::ranges::move(unauthorized, std::back_inserter(response.topics));
  return creatable_names;
}

// Kafka omits the authorized operations for topics that it did not look up.
bool has_operations(const ResponseTopic& topic) {
  return topic.error_code != ErrorCode::unknown_topic_id && topic.error_code != ErrorCode::topic_authorization_failed;
}

}  // namespace

bool asks_for_all_topics(const MetadataRequest& request, int16_t version) {
  return !request.topics || (version == 0 && request.topics->empty());
}

MetadataResponse make_response_without_topics(const MetadataRequest& request, const MetadataImage& image,
                                              const ClientView& view) {
  MetadataResponse response;
  add_brokers(image, view, response);
  response.cluster_id = std::string(view.cluster_id);
  if (request.include_cluster_authorized_operations && view.version <= last_version_with_cluster_operations)
    response.cluster_authorized_operations = view.access.cluster_operations();
  return response;
}

void add_listed_topic(const MetadataRequest& request, const MetadataImage& image, const ClientView& view,
                      const Topic& topic, MetadataResponse& response) {
  ResponseTopic& added = response.topics.emplace_back(describe(image, topic, view));
  if (request.include_topic_authorized_operations)
    added.topic_authorized_operations = view.access.topic_operations(topic.name);
}

MetadataResult make_metadata_response(const MetadataRequest& request, const MetadataImage& image,
                                      const ClientView& view, bool may_create) {
  MetadataResult metadata_result;
  MetadataResponse& response = metadata_result.response;
  if (is_malformed(request, view.version)) {
    for (const auto& topic : *request.topics)
      response.topics.push_back(error_topic(topic.name.value_or(""), {}, ErrorCode::invalid_request));
    response.error_code = ErrorCode::invalid_request;
    return metadata_result;
  }

  response = make_response_without_topics(request, image, view);
  if (asks_for_all_topics(request, view.version)) {
    for (const auto& [name, id] : image.topic_ids)
      if (view.access.may_describe_topic(name, false))
        add_listed_topic(request, image, view, *image.find_topic(id), response);
    return metadata_result;
  }
  std::set<Uuid> ids;
  for (const auto& topic : *request.topics)
    if (!topic.topic_id.is_zero()) ids.insert(topic.topic_id);
  if (!ids.empty()) {
    add_by_id(ids, image, view, response);
  } else {
    metadata_result.to_create =
        add_by_name(request, image, view, may_create && request.allow_auto_topic_creation, response);
  }

  if (request.include_topic_authorized_operations)
    for (ResponseTopic& topic : response.topics)
      if (has_operations(topic)) topic.topic_authorized_operations = view.access.topic_operations(*topic.name);
  return metadata_result;
}

}  // namespace moldau::metadata
