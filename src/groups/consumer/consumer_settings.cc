#include "groups/consumer/consumer_settings.h"

#include "metadata/group_settings.h"

namespace moldau::groups {

ConsumerSettings consumer_settings(const GroupConfig& config, const metadata::MetadataImage& image,
                                   const std::string& group_id) {
  const auto read = [&](const std::string& name, const metadata::BoundedSetting& broker) {
    return metadata::group_setting(image, group_id, name, broker);
  };
  return {.session_timeout_ms = read("consumer.session.timeout.ms", config.consumer.session_timeout_ms),
          .heartbeat_interval_ms = read("consumer.heartbeat.interval.ms", config.consumer.heartbeat_interval_ms),
          .assignment_interval_ms = read("consumer.assignment.interval.ms", config.consumer.assignment_interval_ms)};
}

}  // namespace moldau::groups
