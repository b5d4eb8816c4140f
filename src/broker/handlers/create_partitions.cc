// CreatePartitions: handled by the controller. The response is sent once the new partitions are visible on every shard.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/duplicate_keys.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::CreatePartitionsRequest;
using protocol::ErrorCode;
using PartitionsTopic = CreatePartitionsRequest::CreatePartitionsTopic;

runtime::task<Reply> handle_create_partitions(RequestContext& context, Gate<ApiKey::create_partitions> gate) {
  MOLDAU_DECODE(CreatePartitionsRequest, request, context);
  const DuplicateKeys<std::string> duplicates(request.topics, [](const PartitionsTopic& topic) { return topic.name; });
  const auto filtered = gate.filter_authorized<security::Operation::alter>(
      request.topics, [&](const PartitionsTopic& topic) -> std::optional<security::Resource> {
        if (duplicates.contains(topic.name)) return std::nullopt;
        return security::Resource{security::ResourceType::topic, topic.name};
      });
  auto response = co_await call_controller(context, filtered.authorized, std::move(request));
  for (const PartitionsTopic& topic : filtered.denied) {
    auto& topic_result = response.results.emplace_back();
    topic_result.name = topic.name;
    topic_result.error_code = ErrorCode::topic_authorization_failed;
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
