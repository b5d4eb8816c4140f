// The embedded consumer protocol of classic groups: the subscriptions and assignments that members exchange with the
// group leader. The coordinator parses and encodes them for classic protocol members of a consumer group.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "groups/assignors/assignor.h"
#include "groups/consumer/consumer_group.h"
#include "metadata/image.h"
#include "protocol/messages/consumer_protocol_subscription.h"

namespace moldau::groups {

// Returns null if `metadata` is not a valid subscription.
[[nodiscard]] std::optional<protocol::ConsumerProtocolSubscription> parse_subscription(ByteView metadata);
// Returns the assigned partitions, skipping unknown topics. Returns null if `assignment` is malformed, or if it
// contains user data from a custom assignor, which the coordinator could not preserve.
[[nodiscard]] std::optional<Partitions> parse_assignment(ByteView assignment, const metadata::MetadataImage& image);
// Encodes an assignment with the same version as the member's subscription.
[[nodiscard]] Bytes encode_assignment(const Partitions& partitions, ByteView subscription,
                                      const metadata::MetadataImage& image);

// The owned partitions reported in a subscription.
[[nodiscard]] Partitions owned_partitions(const protocol::ConsumerProtocolSubscription& subscription,
                                          const metadata::MetadataImage& image);

}  // namespace moldau::groups
