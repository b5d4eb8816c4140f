// The controller's validation rules and implied configs for schedule topics (docs/delivery-times.md). No I/O; usable on
// any thread. The caller handles authorization (broker/schedule_access.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "metadata/api_error.h"
#include "metadata/config/topic_config.h"
#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view schedule_target_key = "moldau.schedule.target";
inline constexpr std::string_view schedule_group_key = "moldau.schedule.group";

// Moldau brokers list this feature in their registration to show that they support schedule topics. It is never
// finalized. Apache Kafka's controllers accept an unknown feature whose range includes 0, and keep it in the
// registration.
inline constexpr std::string_view schedules_feature = "moldau.schedules";

[[nodiscard]] bool supports_schedules(const Broker& broker);

// Returns an error if any of these brokers cannot host a schedule topic replica; otherwise null.
[[nodiscard]] std::optional<std::string> schedule_placement_error(const MetadataImage& image,
                                                                  const std::vector<int32_t>& brokers);

// These functions consider only the topic's overrides, not broker defaults. A paused schedule topic (one whose target
// was removed) still counts as a schedule topic, with an empty target.
[[nodiscard]] bool is_schedule_topic(const ConfigMap& overrides);
[[nodiscard]] std::string_view schedule_target(const ConfigMap& overrides);

// Returns the configs that a topic retains if a legacy AlterConfigs request omits them. Tools do not send back configs
// that DescribeConfigs reports as read-only, so these configs would otherwise be deleted by accident.
[[nodiscard]] ConfigMap settings_kept_if_omitted(const ConfigMap& overrides);

// Validates the topics of one request, treating previously accepted topics as if they were already in the image.
class ScheduleRules {
 public:
  // `defaults` is from topic_defaults().
  ScheduleRules(const MetadataImage& image, const TopicConfig& defaults);

  // Validates the complete overrides of a new or existing topic, and adds the implied configs. The overrides must have
  // passed check_topic_configs(). Fails with INVALID_CONFIG.
  [[nodiscard]] ApiError validate_and_complete(const std::string& topic, size_t partitions, ConfigMap& overrides) const;
  void accept(const std::string& topic, size_t partitions, const ConfigMap& overrides);

 private:
  struct AcceptedTopic {
    size_t partitions = 0;
    ConfigMap overrides;
  };

  [[nodiscard]] const ConfigMap& overrides_of(std::string_view topic) const;
  [[nodiscard]] std::optional<size_t> partitions_of(std::string_view topic) const;
  [[nodiscard]] ApiError check_chain(std::string_view topic, std::string_view target) const;
  [[nodiscard]] ApiError check_target(std::string_view topic, size_t partitions, std::string_view target) const;
  [[nodiscard]] ApiError check_durability(const TopicConfig& config) const;

  const MetadataImage& image_;
  TopicConfig defaults_;
  std::map<std::string, AcceptedTopic, std::less<>> accepted_;
};

}  // namespace moldau::metadata
