// OffsetCommit: stores a group's offsets. Unknown and unauthorized partitions are rejected here, and the rest go to the
// coordinator. The response lists all partitions in request order.
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/reply.h"
#include "groups/error_responses.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;
using security::Operation;
using security::ResourceType;

static constexpr int16_t first_offset_commit_version_with_topic_ids = 10;

runtime::task<Reply> handle_offset_commit(RequestContext& context, Gate<ApiKey::offset_commit> gate) {
  MOLDAU_DECODE(OffsetCommitRequest, request, context);
  const std::string group_id = request.group_id;
  const auto access = gate.may<Operation::read, ResourceType::group>(group_id);
  if (!access || group_id.size() > max_stored_group_id_bytes) {
    const ErrorCode error = access ? ErrorCode::invalid_group_id : ErrorCode::group_authorization_failed;
    const groups::Response error_response =
        groups::make_error_response(groups::Request(std::move(request)), context.version, error);
    co_return make_reply(context, std::get<OffsetCommitResponse>(error_response));
  }
  const metadata::MetadataImagePtr image = context.image();
  const bool by_id = context.version >= first_offset_commit_version_with_topic_ids;
  OffsetCommitResponse response;
  std::vector<OffsetCommitRequest::OffsetCommitRequestTopic> valid_topics;
  using Position = std::pair<size_t, size_t>;
  std::vector<std::vector<Position>> positions;  // position in `response` of each partition in `valid_topics`
  for (auto& requested : request.topics) {
    const metadata::Topic* topic = by_id ? image->find_topic(requested.topic_id) : image->find_topic(requested.name);
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = requested.name;
    topic_response.topic_id = requested.topic_id;
    const bool unknown_id = by_id && topic == nullptr;
    const bool may_read =
        unknown_id ||
        gate.may<Operation::read, ResourceType::topic>(topic == nullptr ? requested.name : topic->name).has_value();
    OffsetCommitRequest::OffsetCommitRequestTopic forwarded_topic;
    std::vector<Position> forwarded_positions;
    for (auto& partition : requested.partitions) {
      auto& entry = topic_response.partitions.emplace_back();
      entry.partition_index = partition.partition_index;
      if (!may_read) {
        entry.error_code = ErrorCode::topic_authorization_failed;
        continue;
      }
      if (topic == nullptr || topic->find(partition.partition_index) == nullptr) {
        entry.error_code = unknown_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
        continue;
      }
      forwarded_positions.emplace_back(response.topics.size() - 1, topic_response.partitions.size() - 1);
      forwarded_topic.partitions.push_back(std::move(partition));
    }
    if (forwarded_topic.partitions.empty()) continue;
    forwarded_topic.name = topic->name;
    forwarded_topic.topic_id = topic->id;
    valid_topics.push_back(std::move(forwarded_topic));
    positions.push_back(std::move(forwarded_positions));
  }
  if (valid_topics.empty()) co_return make_reply(context, response);

  request.topics = std::move(valid_topics);
  auto outcome = co_await call_coordinator(context, *access, std::move(request));
  for (size_t i = 0; i < positions.size(); ++i) {
    for (size_t j = 0; j < positions[i].size(); ++j) {
      auto& entry = response.topics[positions[i][j].first].partitions[positions[i][j].second];
      entry.error_code =
          outcome ? std::get<OffsetCommitResponse>(*outcome).topics.at(i).partitions.at(j).error_code : outcome.error();
    }
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
