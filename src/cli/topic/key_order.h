// Explains what adding partitions does to the order of keys.
#pragma once

#include <string>

#include "client/cluster.h"

namespace moldau::cli {

// Samples the newest records of some partitions, and returns the warning to show before `topic` grows to `new_count`
// partitions. It is empty if the topic is not compacted and none of the sampled records has a key.
[[nodiscard]] client::task<std::string> key_order_warning(client::Cluster& cluster, client::TopicPtr topic,
                                                          int32_t new_count);

}  // namespace moldau::cli
