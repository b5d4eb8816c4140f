// Builds Metadata responses of all versions from an image. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "metadata/client_view.h"
#include "metadata/image.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"

namespace moldau::metadata {

struct MetadataResult {
  protocol::MetadataResponse response;
  // Missing topics to create automatically. The response still contains UNKNOWN_TOPIC_OR_PARTITION for them, and the
  // client retries. Empty unless `may_create`.
  std::vector<std::string> to_create;
};

// `may_create` is the value of auto.create.topics.enable.
[[nodiscard]] MetadataResult make_metadata_response(const protocol::MetadataRequest& request,
                                                    const MetadataImage& image, const ClientView& view,
                                                    bool may_create);

// The parts of make_metadata_response(), for a caller that lists all topics in slices.
[[nodiscard]] bool asks_for_all_topics(const protocol::MetadataRequest& request, int16_t version);
[[nodiscard]] protocol::MetadataResponse make_response_without_topics(const protocol::MetadataRequest& request,
                                                                      const MetadataImage& image,
                                                                      const ClientView& view);
// The caller must be authorized to describe the topic.
void add_listed_topic(const protocol::MetadataRequest& request, const MetadataImage& image, const ClientView& view,
                      const Topic& topic, protocol::MetadataResponse& response);

}  // namespace moldau::metadata
