// Rules for topic names: valid names, and names that collide.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::protocol {

inline constexpr size_t topic_name_max_length = 249;

inline constexpr std::string_view cluster_metadata_topic = "__cluster_metadata";
inline constexpr std::string_view offsets_topic = "__consumer_offsets";
inline constexpr std::string_view transaction_state_topic = "__transaction_state";
inline constexpr std::string_view share_group_state_topic = "__share_group_state";
inline constexpr std::string_view schedule_state_topic = "__moldau_schedule_state";
// As in Kafka, this is not an internal topic: the brokers use it as ordinary clients (KIP-405).
inline constexpr std::string_view remote_log_metadata_topic = "__remote_log_metadata";

// Returns Kafka's message for INVALID_TOPIC_EXCEPTION, or null if the name is valid.
[[nodiscard]] std::optional<std::string> topic_name_error(std::string_view name);

// Metric names replace `.` with `_`, so topic names that differ only in these characters collide.
[[nodiscard]] bool has_collision_characters(std::string_view name);
[[nodiscard]] bool do_topic_names_collide(std::string_view a, std::string_view b);

// Whether only brokers may write to this topic: true for the group, transaction and share coordinator topics and the
// schedule journal.
[[nodiscard]] bool is_internal_topic(std::string_view name);

}  // namespace moldau::protocol
