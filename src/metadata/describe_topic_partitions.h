// Builds the DescribeTopicPartitions response (KIP-966): topics sorted by name, a limited number of partitions, and a
// cursor for the next page. A pure function of an image.
#pragma once

#include "metadata/client_view.h"
#include "metadata/image.h"
#include "protocol/messages/describe_topic_partitions_request.h"
#include "protocol/messages/describe_topic_partitions_response.h"

namespace moldau::metadata {

// `max_partitions` is the broker's max.request.partition.size.limit.
[[nodiscard]] protocol::DescribeTopicPartitionsResponse make_describe_topic_partitions_response(
    const protocol::DescribeTopicPartitionsRequest& request, const MetadataImage& image, const ClientView& view,
    int32_t max_partitions);

}  // namespace moldau::metadata
