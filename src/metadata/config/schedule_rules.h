// What the controller demands of schedule topics (docs/delivery-times.md), and the settings that it adds to them.
// No I/O, any thread. Access is checked by the caller (broker/schedule_access.h).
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

// Moldau's brokers register with this feature, which is never finalized. Apache Kafka's controllers accept an unknown
// feature whose range includes 0, and keep it in the registration.
inline constexpr std::string_view schedules_feature = "moldau.schedules";

[[nodiscard]] bool serves_schedules(const Broker& broker);

// Why a schedule topic can have no replica on one of these brokers; null if it can have one on each.
[[nodiscard]] std::optional<std::string> obstacle_to_schedule(const MetadataImage& image,
                                                              const std::vector<int32_t>& brokers);

// By a topic's own settings. A paused schedule topic is one too, and its target is empty.
[[nodiscard]] bool is_schedule_topic(const ConfigMap& overrides);
[[nodiscard]] std::string_view schedule_target(const ConfigMap& overrides);

// The settings that a topic keeps if AlterConfigs omits them. Tools do not send back what is described as read-only.
[[nodiscard]] ConfigMap settings_kept_if_omitted(const ConfigMap& overrides);

// Judges the topics of one request, each as if those accepted before it were in the image.
class ScheduleRules {
 public:
  // `defaults` is from topic_defaults().
  ScheduleRules(const MetadataImage& image, const TopicConfig& defaults);

  // Checks all overrides that a new or existing topic is to have, and adds the implied ones. They must have passed
  // check_topic_configs(). INVALID_CONFIG.
  [[nodiscard]] ApiError complete(const std::string& topic, size_t partitions, ConfigMap& overrides) const;
  void accept(const std::string& topic, size_t partitions, const ConfigMap& overrides);

 private:
  struct Accepted {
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
  std::map<std::string, Accepted, std::less<>> accepted_;
};

}  // namespace moldau::metadata
