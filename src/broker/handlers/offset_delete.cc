// OffsetDelete (KIP-496): deletes a group's offsets for topics that it no longer subscribes to.
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/merge_topics.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::OffsetDeleteRequest;
using protocol::OffsetDeleteResponse;
using security::Operation;
using security::ResourceType;

runtime::task<Reply> handle_offset_delete(RequestContext& context, Gate<ApiKey::offset_delete> gate) {
  MOLDAU_DECODE(OffsetDeleteRequest, request, context);
  const auto access = gate.may<Operation::delete_, ResourceType::group>(request.group_id);
  if (!access) {
    OffsetDeleteResponse error_response;
    error_response.error_code = ErrorCode::group_authorization_failed;
    co_return make_reply(context, error_response);
  }
  const metadata::MetadataImagePtr image = context.image();
  OffsetDeleteRequest coordinator_request;
  coordinator_request.group_id = request.group_id;
  OffsetDeleteResponse local_errors;
  for (const auto& requested : request.topics) {
    const bool may_read = gate.may<Operation::read, ResourceType::topic>(requested.name).has_value();
    const metadata::Topic* topic = image->find_topic(requested.name);
    for (const auto& partition : requested.partitions) {
      if (may_read && topic != nullptr && topic->find(partition.partition_index) != nullptr) {
        if (coordinator_request.topics.empty() || coordinator_request.topics.back().name != requested.name)
          coordinator_request.topics.emplace_back().name = requested.name;
        coordinator_request.topics.back().partitions.push_back(partition);
        continue;
      }
      if (local_errors.topics.empty() || local_errors.topics.back().name != requested.name)
        local_errors.topics.emplace_back().name = requested.name;
      auto& entry = local_errors.topics.back().partitions.emplace_back();
      entry.partition_index = partition.partition_index;
      entry.error_code = may_read ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed;
    }
  }
  auto outcome = co_await call_coordinator(context, *access, std::move(coordinator_request));
  OffsetDeleteResponse response;
  if (!outcome) {
    response.error_code = outcome.error();
    co_return make_reply(context, response);
  }
  response = std::move(std::get<OffsetDeleteResponse>(*outcome));
  if (response.error_code == ErrorCode::none)
    merge_topics(response.topics, std::move(local_errors.topics), [](const auto& topic) { return topic.name; });
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
