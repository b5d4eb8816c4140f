#include "metadata/describe_topic_partitions.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "protocol/error_code.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {

using protocol::DescribeTopicPartitionsRequest;
using protocol::DescribeTopicPartitionsResponse;
using protocol::ErrorCode;

namespace {

using DescribedTopic = DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic;
using DescribedPartition = DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponsePartition;

DescribedPartition describe_partition(const MetadataImage& image, const Partition& partition, const ClientView& view) {
  DescribedPartition description;
  description.partition_index = partition.index;
  description.leader_id =
      visible_endpoint(image, partition.leader, view.listener) != nullptr ? partition.leader : no_leader;
  description.leader_epoch = partition.leader_epoch;
  description.replica_nodes = partition.replicas;
  description.isr_nodes = partition.isr;
  description.eligible_leader_replicas = partition.eligible_leader_replicas;
  description.last_known_elr = partition.last_known_elr;
  description.offline_replicas = offline_replicas(image, partition, view.listener);
  return description;
}

DescribedTopic topic_with_error(const std::string& name, ErrorCode error) {
  DescribedTopic topic;
  topic.name = name;
  topic.is_internal = protocol::is_internal_topic(name);
  topic.error_code = error;
  return topic;
}

// Adds topics to a response until the partition limit is reached, then sets the cursor for the next page.
class PageBuilder {
 public:
  PageBuilder(const MetadataImage& image, const ClientView& view, size_t limit)
      : image_(image), view_(view), remaining_(limit) {}

  // Returns false when the response is full.
  bool add(const std::string& name, int32_t first_partition, bool report_if_missing) {
    if (remaining_ == 0) {
      response.next_cursor = DescribeTopicPartitionsResponse::Cursor{name, 0, {}};
      return false;
    }
    const Topic* topic = image_.find_topic(name);
    if (topic == nullptr) {
      if (report_if_missing)
        response.topics.push_back(topic_with_error(name, protocol::topic_name_error(name)
                                                             ? ErrorCode::invalid_topic_exception
                                                             : ErrorCode::unknown_topic_or_partition));
      return true;
    }
    DescribedTopic description;
    description.name = name;
    description.topic_id = topic->id;
    description.is_internal = protocol::is_internal_topic(name);
    const size_t begin = std::min(static_cast<size_t>(first_partition), topic->partitions.size());
    const size_t end = std::min(topic->partitions.size(), begin + remaining_);
    for (size_t i = begin; i < end; ++i)
      description.partitions.push_back(describe_partition(image_, topic->partitions[i], view_));
    response.topics.push_back(std::move(description));
    remaining_ -= end - begin;
    if (end == topic->partitions.size()) return true;
    response.next_cursor = DescribeTopicPartitionsResponse::Cursor{name, static_cast<int32_t>(end), {}};
    return false;
  }

  DescribeTopicPartitionsResponse response;

 private:
  const MetadataImage& image_;
  const ClientView& view_;
  size_t remaining_;
};

}  // namespace

DescribeTopicPartitionsResponse make_describe_topic_partitions_response(const DescribeTopicPartitionsRequest& request,
                                                                        const MetadataImage& image,
                                                                        const ClientView& view,
                                                                        int32_t max_partitions) {
  const bool all_topics = request.topics.empty();
  const std::string first_topic = request.cursor ? request.cursor->topic_name : std::string();
  std::set<std::string> names;
  for (const auto& topic : request.topics)
    if (topic.name >= first_topic) names.insert(topic.name);
  const bool is_cursor_invalid =
      request.cursor && ((!all_topics && !names.contains(first_topic)) || request.cursor->partition_index < 0);
  if (is_cursor_invalid) {
    DescribeTopicPartitionsResponse error_response;
    for (const auto& topic : request.topics)
      error_response.topics.push_back(topic_with_error(topic.name, ErrorCode::invalid_request));
    return error_response;
  }

  const auto first_partition = [&](const std::string& name) {
    return request.cursor && name == first_topic ? request.cursor->partition_index : 0;
  };
  const int32_t limit = std::max(std::min(max_partitions, request.response_partition_limit), 1);
  PageBuilder page(image, view, static_cast<size_t>(limit));
  std::vector<DescribedTopic> unauthorized;
  if (all_topics) {
    for (auto it = image.topic_ids.lower_bound(first_topic); it != image.topic_ids.end(); ++it) {
      if (!view.access.may_describe_topic(it->first, false)) continue;
      if (!page.add(it->first, first_partition(it->first), false)) break;
    }
  } else {
    for (const std::string& name : names) {
      if (!view.access.may_describe_topic(name, true)) {
        unauthorized.push_back(topic_with_error(name, ErrorCode::topic_authorization_failed));
        unauthorized.back().is_internal = false;
        continue;
      }
      if (!page.add(name, first_partition(name), true)) break;
    }
  }
  for (DescribedTopic& topic : page.response.topics)
    topic.topic_authorized_operations = view.access.topic_operations(*topic.name);
  std::ranges::move(unauthorized, std::back_inserter(page.response.topics));
  return std::move(page.response);
}

}  // namespace moldau::metadata
