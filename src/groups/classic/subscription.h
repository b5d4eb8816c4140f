// Reads the topics in a consumer's subscription, the only part of a member's metadata that the coordinator interprets.
// In every version of Kafka's consumer protocol, the subscription starts with the topic list.
#pragma once

#include <set>
#include <string>

#include "base/bytes.h"

namespace moldau::groups {

// Adds the subscribed topics to `topics`. Returns false if `metadata` is not a consumer protocol subscription; some
// clients use a custom format.
[[nodiscard]] bool add_subscribed_topics(ByteView metadata, std::set<std::string>& topics);

}  // namespace moldau::groups
