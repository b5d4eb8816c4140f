// The figures of the history as JSON. Unknown values become null.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "console/api/history.h"

namespace moldau::console {

// Rounded to keep responses short.
[[nodiscard]] boost::json::value figure_json(float value);

// The topic's records per second between the last two samples, or unknown_value.
[[nodiscard]] float latest_rate(const History& history, const std::string& topic);
// Adds "rate", which is latest_rate(), and "recent": up to 30 values that end with it, for a sparkline.
void add_rate_json(boost::json::object& json, const History& history, const std::string& topic);

}  // namespace moldau::console
