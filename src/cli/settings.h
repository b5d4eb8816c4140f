// Parses and displays topic, group and broker configs on the command line.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.h"
#include "client/admin/topics.h"

namespace moldau::cli {

// Parses the arguments of --set (key=value) and --unset (key). Prints an error and returns null if one is invalid.
[[nodiscard]] std::optional<std::vector<client::ConfigChange>> config_changes(const Context& context,
                                                                              const std::vector<std::string>& set,
                                                                              const std::vector<std::string>& unset);

// The config source: "topic", "group", "broker", "cluster", "server.properties" or "default".
[[nodiscard]] std::string_view source_name(client::ConfigEntry::Source source);
[[nodiscard]] std::string value_of(const client::ConfigEntry& entry);

// Returns {"retention.ms": {"value": "1000", "source": "topic"}, ...} for a range of client::ConfigEntry.
template <class Entries>
[[nodiscard]] boost::json::object settings_json(const Entries& entries) {
  boost::json::object json;
  for (const client::ConfigEntry& entry : entries)
    json[entry.name] = boost::json::object{{"value", entry.value ? boost::json::value(*entry.value) : nullptr},
                                           {"source", source_name(entry.source)}};
  return json;
}

}  // namespace moldau::cli
