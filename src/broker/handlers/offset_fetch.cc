// OffsetFetch: returns committed offsets. Each group is sent to its own coordinator after topic ids are resolved to
// names.
#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/group_request.h"
#include "broker/reply.h"
#include "groups/error_responses.h"
#include "groups/offsets/offset_fetch_versions.h"
#include "metadata/config/mirror_settings.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::OffsetFetchResponse;
using GroupResponse = OffsetFetchResponse::OffsetFetchResponseGroup;
using runtime::task;
using security::Operation;
using security::ResourceType;

static constexpr int16_t first_offset_fetch_version_with_topic_ids = 10;

namespace {

void reject_topic(const protocol::OffsetFetchRequest::OffsetFetchRequestTopics& requested, ErrorCode error,
                  GroupResponse& error_response) {
  auto& topic_response = error_response.topics.emplace_back();
  topic_response.name = requested.name;
  topic_response.topic_id = requested.topic_id;
  for (const int32_t partition : requested.partition_indexes) {
    auto& entry = topic_response.partitions.emplace_back();
    entry.partition_index = partition;
    entry.committed_offset = -1;
    entry.error_code = error;
  }
}

// Resolves topic ids to names. Unknown ids and topics that the caller may not describe are rejected here.
void resolve_requested_topics(groups::OffsetFetchGroup& requested, Gate<ApiKey::offset_fetch> gate,
                              const metadata::MetadataImage& image, bool by_id, GroupResponse& error_response) {
  if (!requested.group.topics) return;
  std::erase_if(*requested.group.topics, [&](auto& topic) {
    if (by_id) {
      const metadata::Topic* found = image.find_topic(topic.topic_id);
      if (found == nullptr) return reject_topic(topic, ErrorCode::unknown_topic_id, error_response), true;
      topic.name = found->name;
    }
    if (gate.may<Operation::describe, ResourceType::topic>(topic.name)) return false;
    return reject_topic(topic, ErrorCode::topic_authorization_failed, error_response), true;
  });
}

// Version 10 and later identify topics by id. Deleted topics have no id, so they are omitted when fetching all offsets.
void set_topic_ids(GroupResponse& group, const metadata::MetadataImage& image) {
  std::erase_if(group.topics, [&](auto& topic) {
    const metadata::Topic* found =
        topic.topic_id.is_zero() ? image.find_topic(topic.name) : image.find_topic(topic.topic_id);
    if (found == nullptr) return true;
    topic.topic_id = found->id;
    return false;
  });
}

// A consumer names its topics. Tools that ask for all offsets do not wait for the source.
task<void> refresh_mirrored_offsets(RequestContext& context, const metadata::MetadataImage& image,
                                    const groups::OffsetFetchGroup& requested) {
  if (!requested.group.topics) co_return;
  std::set<std::string> mirrors;
  for (const auto& topic : *requested.group.topics)
    if (metadata::MirrorConfig mirror = metadata::mirror_config(image, topic.name);
        mirror.state == metadata::MirrorState::mirroring)
      mirrors.insert(std::move(mirror.name));
  for (const std::string& mirror : mirrors) co_await context.broker.mirrors.refresh_offsets(mirror);
}

}  // namespace

task<Reply> handle_offset_fetch(RequestContext& context, Gate<ApiKey::offset_fetch> gate) {
  MOLDAU_DECODE(OffsetFetchRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  const bool by_id = context.version >= first_offset_fetch_version_with_topic_ids;
  protocol::ResponseBudget budget(context.shard.describe_pool);
  std::vector<GroupResponse> group_responses;
  for (groups::OffsetFetchGroup& requested : groups::offset_fetch_groups(request, context.version)) {
    if (context.shard.shard.should_yield()) co_await runtime::yield();
    const auto access = gate.may<Operation::describe, ResourceType::group>(requested.group.group_id);
    if (!access) {
      group_responses.push_back(
          groups::offset_fetch_error(requested.group, context.version, ErrorCode::group_authorization_failed));
      continue;
    }
    GroupResponse error_response;
    resolve_requested_topics(requested, gate, *image, by_id, error_response);
    if (group_responses.empty() && metadata::has_mirrors(*image))
      co_await refresh_mirrored_offsets(context, *image, requested);
    auto outcome = co_await context.broker.groups.submit(*access, make_group_call(context, &budget), requested);
    GroupResponse& group = group_responses.emplace_back(
        outcome ? std::get<GroupResponse>(std::move(*outcome))
                : groups::offset_fetch_error(requested.group, context.version, outcome.error()));
    if (group.error_code != ErrorCode::none) continue;
    // When fetching all offsets, omit the topics that the caller may not describe.
    if (!requested.group.topics)
      std::erase_if(group.topics,
                    [&](const auto& topic) { return !gate.may<Operation::describe, ResourceType::topic>(topic.name); });
    if (by_id) set_topic_ids(group, *image);
    group.topics.insert(group.topics.end(), std::make_move_iterator(error_response.topics.begin()),
                        std::make_move_iterator(error_response.topics.end()));
  }
  co_return make_reply(context, groups::offset_fetch_response(std::move(group_responses), context.version));
}

}  // namespace moldau::broker
