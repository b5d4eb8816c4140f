#include "tooling/settings.h"

namespace moldau::tooling {

std::string_view source_name(client::ConfigEntry::Source source) {
  using Source = client::ConfigEntry::Source;
  switch (source) {
    case Source::topic:
      return "topic";
    case Source::group:
      return "group";
    case Source::broker_dynamic:
      return "broker";
    case Source::cluster_dynamic:
      return "cluster";
    case Source::static_broker_config:
      return "server.properties";
    case Source::default_config:
      return "default";
    default:
      return "unknown";
  }
}

std::string value_of(const client::ConfigEntry& entry) {
  return entry.is_sensitive ? "(hidden)" : entry.value.value_or("(none)");
}

}  // namespace moldau::tooling
