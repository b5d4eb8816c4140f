// Resolves a topic's config and converts it to a log config.
#pragma once

#include "metadata/config/topic_config.h"
#include "metadata/delta.h"
#include "metadata/image.h"
#include "protocol/topic_name.h"
#include "replicas/replica_shard.h"
#include "storage/log_config.h"

namespace moldau::replicas {

// These hold the transactions and the consumers' progress of all topics. So they have moldau.durable.acks while any
// topic does, unless they say otherwise themselves.
inline constexpr std::string_view coordinator_topics[] = {protocol::offsets_topic, protocol::transaction_state_topic,
                                                          protocol::share_group_state_topic};
// Returns whether that has changed for them.
bool update_durable_topics(ReplicaShard& shard, const metadata::MetadataImage& image,
                           const metadata::MetadataChanges& changes, bool is_first_image);

// The topic's overrides merged with the shard's defaults.
[[nodiscard]] metadata::TopicConfig topic_config(const ReplicaShard& shard, const metadata::MetadataImage& image,
                                                 const std::string& topic);
[[nodiscard]] storage::LogConfig log_config(const metadata::TopicConfig& config);

}  // namespace moldau::replicas
