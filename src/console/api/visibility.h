// Which topics and groups the console's user may describe. Handlers that read the node's own metadata or history must
// filter by these, because no broker has authorized that data. Without an authorizer, no request is sent.
#pragma once

#include <string>
#include <unordered_set>
#include <vector>

#include "console/api/api_request.h"
#include "metadata/image.h"

namespace moldau::console {

struct VisibleNames {
  bool has_all = false;
  std::unordered_set<std::string> names;

  [[nodiscard]] bool contains(const std::string& name) const { return has_all || names.contains(name); }
};

[[nodiscard]] task<client_result<VisibleNames>> visible_topics(client::Cluster& cluster, const ApiRequest& request);
// Those of `groups` that the user may describe.
[[nodiscard]] task<client_result<VisibleNames>> visible_groups(client::Cluster& cluster, const ApiRequest& request,
                                                               std::vector<std::string> groups);
// Whether the user has DESCRIBE on the cluster.
[[nodiscard]] task<client_result<bool>> may_describe_cluster(client::Cluster& cluster, const ApiRequest& request);

// The topic as a Metadata response describes it.
[[nodiscard]] client::TopicMetadata to_topic_metadata(const metadata::Topic& topic);

}  // namespace moldau::console
