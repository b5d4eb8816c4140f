// Renders topic, group and broker configs as text and JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "client/admin/topics.h"

namespace moldau::tooling {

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

}  // namespace moldau::tooling
