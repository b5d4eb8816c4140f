#include "doctor/tier_settings.h"

namespace moldau::doctor {

std::vector<std::string> tier_config_names() {
  return {"remote.storage.enable", "remote.log.copy.disable", "local.retention.ms", "local.retention.bytes",
          "remote.copy.lag.ms",    "remote.copy.lag.bytes",   "segment.ms"};
}

TierSettings tier_settings(const client::ConfigEntries& configs) {
  const auto is_set = [&configs](const std::string& name) {
    const auto found = configs.find(name);
    return found != configs.end() && found->second.value == "true";
  };
  // `inherited` replaces the value `reference`. Huge limits count as none, so that sums cannot overflow.
  const auto limit = [&configs](const std::string& name, int64_t reference = -1, int64_t inherited = -1) -> int64_t {
    const int64_t value = client::config_as_number(configs, name).value_or(reference);
    return value == reference ? inherited : value < 0 || value > INT64_MAX / 8 ? -1 : value;
  };
  TierSettings settings;
  if (!is_set("remote.storage.enable")) return settings;
  settings.is_tiered = true;
  settings.uploads = !is_set("remote.log.copy.disable");
  settings.retention_ms = limit("retention.ms");
  settings.retention_bytes = limit("retention.bytes");
  settings.local_retention_ms = limit("local.retention.ms", -2, settings.retention_ms);
  settings.local_retention_bytes = limit("local.retention.bytes", -2, settings.retention_bytes);
  if (configs.contains("remote.copy.lag.ms")) {  // older versions of Kafka lack it
    settings.copy_lag_ms = limit("remote.copy.lag.ms", -1, settings.local_retention_ms);
    settings.copy_lag_bytes = limit("remote.copy.lag.bytes", -1, settings.local_retention_bytes);
  }
  if (settings.copy_lag_ms < 0 && settings.copy_lag_bytes < 0) settings.copy_lag_ms = 0;
  settings.segment_ms = limit("segment.ms");
  settings.segment_bytes = limit("segment.bytes");
  return settings;
}

}  // namespace moldau::doctor
