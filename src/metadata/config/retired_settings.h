// Retired topic configs that were replaced by schedule topics. Metadata written by earlier builds may still contain
// them. Pure, thread-safe functions.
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

// Returns messages to log: one for each of the first 20 affected topics, and one with the count of the rest.
[[nodiscard]] std::vector<std::string> retired_settings_errors(const MetadataImage& image);

}  // namespace moldau::metadata
