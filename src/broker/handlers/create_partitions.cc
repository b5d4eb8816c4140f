// CreatePartitions: handled by the controller. The response is sent once the new partitions are visible on every shard.
#include "broker/api_handlers.h"
#include "broker/ask_controller.h"
#include "broker/named_twice.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::CreatePartitionsRequest;
using protocol::ErrorCode;
using GrowingTopic = CreatePartitionsRequest::CreatePartitionsTopic;

runtime::task<Reply> handle_create_partitions(RequestContext& context, Gate<ApiKey::create_partitions> gate) {
  MOLDAU_DECODE(CreatePartitionsRequest, request, context);
  const NamedTwice<std::string> twice(request.topics, [](const GrowingTopic& topic) { return topic.name; });
  const auto sifted = gate.sift<security::Operation::alter>(
      request.topics, [&](const GrowingTopic& topic) -> std::optional<security::Resource> {
        if (twice.contains(topic.name)) return std::nullopt;
        return security::Resource{security::ResourceType::topic, topic.name};
      });
  auto response = co_await ask_controller(context, sifted.kept, std::move(request));
  for (const GrowingTopic& topic : sifted.denied) {
    auto& answer = response.results.emplace_back();
    answer.name = topic.name;
    answer.error_code = ErrorCode::topic_authorization_failed;
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
