// Obsolete topic configs, which were replaced by schedule topics. Metadata written by earlier builds may still contain
// these configs. Pure, thread-safe functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view retired_topic_keys[] = {"moldau.delivery.delay.ms", "moldau.delivery.priorities"};

inline constexpr std::string_view retired_keys_advice =
    "Create a schedule topic (moldau topic create NAME --deliver-to TOPIC, which sets moldau.schedule.target), and let "
    "producers write there. See \"Migrating\" in docs/delivery-times.md.";

// Returns error messages to log: a message for each of the first 20 topics that have an obsolete config, and a final
// message with the number of remaining topics.
[[nodiscard]] std::vector<std::string> retired_settings_errors(const MetadataImage& image);

}  // namespace moldau::metadata
