// The topic settings that schedule topics have replaced. Metadata of earlier builds may still have them.
// Pure functions, any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view retired_topic_keys[] = {"moldau.delivery.delay.ms", "moldau.delivery.priorities"};

inline constexpr std::string_view retired_keys_advice =
    "Create a schedule topic (moldau topic create NAME --deliver-to TOPIC, which sets moldau.schedule.target), and let "
    "producers write there. See \"Changing over\" in docs/delivery-times.md.";

// Lines for the node's log: one for each of the first topics that have such a setting, and one that counts the rest.
[[nodiscard]] std::vector<std::string> retired_settings_errors(const MetadataImage& image);

}  // namespace moldau::metadata
