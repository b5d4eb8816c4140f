// Resolves a topic's config and converts it to a log config.
#pragma once

#include "metadata/config/topic_config.h"
#include "metadata/image.h"
#include "replicas/replica_shard.h"
#include "storage/log_config.h"

namespace moldau::replicas {

// The topic's overrides merged with the shard's defaults.
[[nodiscard]] metadata::TopicConfig topic_config(const ReplicaShard& shard, const metadata::MetadataImage& image,
                                                 const std::string& topic);
[[nodiscard]] storage::LogConfig log_config(const metadata::TopicConfig& config);

}  // namespace moldau::replicas
