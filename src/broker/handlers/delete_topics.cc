// DeleteTopics: handled by the controller. The response is sent once every shard has released the partitions. DELETE on
// the cluster authorizes any topic. The response never reveals a topic that the caller may not describe.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/duplicate_keys.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::DeleteTopicsRequest;
using protocol::ErrorCode;
using security::Operation;
using security::ResourceType;
using DeletableTopic = DeleteTopicsRequest::DeleteTopicState;
using TopicsGate = Gate<ApiKey::delete_topics>;

namespace {

struct FilteredTopics {
  security::Filtered<DeletableTopic> filtered;
  std::vector<DeletableTopic> unknown;
};

// Removes the topics that the caller may not delete or describe. Duplicate and malformed entries stay, because the
// controller rejects them for any caller. A topic name unknown to this broker stays if the caller may delete that name.
// Other unknown topics are removed: this broker's metadata may be stale, and the controller would then delete them
// without an authorization check.
FilteredTopics filter_authorized(std::vector<DeletableTopic>& topics, const TopicsGate& gate,
                                 const metadata::MetadataImage& image) {
  using Key = std::pair<std::optional<std::string>, Uuid>;
  const auto key_of = [](const DeletableTopic& topic) { return Key{topic.name, topic.topic_id}; };
  const DuplicateKeys<Key> duplicates(topics, key_of);
  const auto is_well_formed = [&](const DeletableTopic& topic) {
    return topic.name.has_value() == topic.topic_id.is_zero() && !duplicates.contains(key_of(topic));
  };
  const auto find = [&image](const DeletableTopic& topic) {
    return topic.name ? image.find_topic(*topic.name) : image.find_topic(topic.topic_id);
  };
  std::vector<DeletableTopic> hidden;
  std::erase_if(topics, [&](const DeletableTopic& topic) {
    if (!topic.name || !is_well_formed(topic) || gate.may<Operation::describe, ResourceType::topic>(*topic.name))
      return false;
    hidden.push_back(topic);
    return true;
  });
  std::vector<DeletableTopic> unknown;
  std::erase_if(topics, [&](const DeletableTopic& topic) {
    if (!is_well_formed(topic) || find(topic) != nullptr) return false;
    if (topic.name && gate.may<Operation::delete_, ResourceType::topic>(*topic.name, false)) return false;
    unknown.push_back(topic);
    return true;
  });
  auto filtered = gate.filter_authorized<Operation::delete_>(
      topics, [&](const DeletableTopic& topic) -> std::optional<security::Resource> {
        if (!is_well_formed(topic)) return std::nullopt;
        const metadata::Topic* found = find(topic);
        return security::Resource{ResourceType::topic, found == nullptr ? std::string_view(*topic.name) : found->name};
      });
  std::ranges::move(hidden, std::back_inserter(filtered.denied));
  return {std::move(filtered), std::move(unknown)};
}

}  // namespace

runtime::task<Reply> handle_delete_topics(RequestContext& context, TopicsGate gate) {
  MOLDAU_DECODE(DeleteTopicsRequest, request, context);
  std::optional<security::Authorized> access = gate.may_on_cluster<Operation::delete_>(false);
  std::vector<DeletableTopic> denied;
  std::vector<DeletableTopic> unknown;
  const metadata::MetadataImagePtr image = context.image();
  if (!access) {
    for (std::string& name : request.topic_names) request.topics.emplace_back().name = std::move(name);
    request.topic_names.clear();
    // If topic deletion is disabled, skip authorization, so that the controller rejects every topic with the same
    // error.
    std::vector<DeletableTopic> no_topics;
    auto filter_result =
        filter_authorized(context.broker.config.topics.delete_topic_enable ? request.topics : no_topics, gate, *image);
    access = filter_result.filtered.authorized;
    denied = std::move(filter_result.filtered.denied);
    unknown = std::move(filter_result.unknown);
  }
  auto response = co_await call_controller(context, *access, std::move(request));
  for (const DeletableTopic& topic : unknown) {
    auto& topic_result = response.responses.emplace_back();
    topic_result.name = topic.name;
    topic_result.topic_id = topic.topic_id;
    topic_result.error_code = topic.name ? ErrorCode::unknown_topic_or_partition : ErrorCode::unknown_topic_id;
    topic_result.error_message = protocol::error_message(topic_result.error_code);
  }
  for (const DeletableTopic& topic : denied) {
    auto& topic_result = response.responses.emplace_back();
    topic_result.name = topic.name;
    topic_result.topic_id = topic.topic_id;
    topic_result.error_code = ErrorCode::topic_authorization_failed;
    topic_result.error_message = protocol::error_message(ErrorCode::topic_authorization_failed);
    if (topic.name) continue;
    const metadata::Topic* found = image->find_topic(topic.topic_id);
    if (gate.may<Operation::describe, ResourceType::topic>(found->name)) topic_result.name = found->name;
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
