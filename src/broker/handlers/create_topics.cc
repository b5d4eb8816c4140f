// CreateTopics: handled by the controller. The response is sent once the new partitions are visible on every shard.
// CREATE on the cluster authorizes any topic. The new topic's configs are returned only with DESCRIBE_CONFIGS.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/duplicate_keys.h"
#include "broker/reply.h"
#include "broker/schedule_access.h"
#include "replicas/directories/directory_set.h"

namespace moldau::broker {

using protocol::CreateTopicsRequest;
using protocol::ErrorCode;
using security::Operation;
using security::ResourceType;
using CreatableTopic = CreateTopicsRequest::CreatableTopic;

static void hide_configs(protocol::CreateTopicsResponse::CreatableTopicResult& topic) {
  topic.topic_config_error_code = ErrorCode::topic_authorization_failed;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  topic.configs.emplace();
}

// A name collision error (a.b and a_b) must not reveal the existing topic to an unauthorized caller.
static void hide_colliding_topic(protocol::CreateTopicsResponse::CreatableTopicResult& topic,
                                 const Gate<ApiKey::create_topics>& gate) {
  constexpr std::string_view prefix = " collides with existing topic: ";
  const size_t found = topic.error_message ? topic.error_message->find(prefix) : std::string::npos;
  if (found == std::string::npos) return;
  const std::string other = topic.error_message->substr(found + prefix.size());
  if (!gate.may<Operation::describe_configs, ResourceType::topic>(other, false))
    topic.error_message = topic.error_message->substr(0, found) + " collides with another topic";
}

// A topic needs inodes only for its first record, but should not be promised by a broker that has none.
static std::optional<metadata::ApiError> inodes_error(const Broker& broker) {
  const auto has_inodes = [](const auto& directory) { return directory->files->has_inodes_for_new_log(); };
  if (!broker.config.is_broker || std::ranges::any_of(broker.replicas.directories->directories(), has_inodes))
    return std::nullopt;
  return metadata::ApiError{
      ErrorCode::policy_violation,
      fmt::format("The log directories of broker {} have no free inodes. Delete topics, or add a log directory.",
                  broker.config.node_id)};
}

runtime::task<Reply> handle_create_topics(RequestContext& context, Gate<ApiKey::create_topics> gate) {
  MOLDAU_DECODE(CreateTopicsRequest, request, context);
  std::optional<security::Authorized> access = gate.may_on_cluster<Operation::create>(false);
  // Duplicate topic names skip authorization and stay in the request, so that the controller rejects them with
  // INVALID_REQUEST.
  const DuplicateKeys<std::string> duplicates(request.topics, [](const CreatableTopic& topic) { return topic.name; });
  std::vector<std::pair<std::string, metadata::ApiError>> denied;
  if (!access) {
    auto filtered = gate.filter_authorized<Operation::create>(
        request.topics, [&](const CreatableTopic& topic) -> std::optional<security::Resource> {
          if (duplicates.contains(topic.name) || topic.name == "__cluster_metadata") return std::nullopt;
          return security::Resource{ResourceType::topic, topic.name};
        });
    access = filtered.authorized;
    for (const CreatableTopic& topic : filtered.denied)
      denied.push_back({topic.name, {ErrorCode::topic_authorization_failed, "Authorization failed."}});
  }
  std::erase_if(request.topics, [&](const CreatableTopic& topic) {
    if (duplicates.contains(topic.name)) return false;
    auto denial = schedule_authorization_error(gate, topic.configs);
    if (!denial && context.image()->find_topic(topic.name) == nullptr) denial = inodes_error(context.broker);
    if (denial) denied.emplace_back(topic.name, *denial);
    return denial.has_value();
  });
  auto response = co_await call_controller(context, *access, std::move(request));
  for (auto& topic : response.topics) hide_colliding_topic(topic, gate);
  for (auto& topic : response.topics)
    if (topic.error_code == ErrorCode::none &&
        !gate.may<Operation::describe_configs, ResourceType::topic>(topic.name, false))
      hide_configs(topic);
  for (const auto& [name, error] : denied) {
    auto& topic_result = response.topics.emplace_back();
    topic_result.name = name;
    topic_result.error_code = error.code;
    topic_result.error_message = error.message;
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
