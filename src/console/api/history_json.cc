#include "console/api/history_json.h"

#include <algorithm>
#include <cmath>

namespace moldau::console {

boost::json::value figure_json(float value) {
  if (std::isnan(value)) return nullptr;
  const double exact = value;
  if (exact == 0 || (exact >= 100 && exact < 1e18)) return std::llround(exact);
  return std::round(exact * 1000) / 1000;
}

float latest_rate(const History& history, const std::string& topic) {
  const History::Topic* found = history.find_topic(topic);
  if (history.totals().empty()) return unknown_value;
  if (found == nullptr) return history.is_sparse() && history.totals().back().is_complete ? 0 : unknown_value;
  return found->produced.latest();
}

void add_rate_json(boost::json::object& json, const History& history, const std::string& topic) {
  constexpr int64_t max_points = 30;
  boost::json::array recent;
  const int64_t end = history.first_point() + std::ssize(history.totals());
  if (const History::Topic* found = history.find_topic(topic); found != nullptr && found->produced.has_ring())
    for (int64_t point = std::max(history.first_point(), end - max_points); point < end; ++point)
      if (const float value = found->produced.at(point); !std::isnan(value)) recent.push_back(figure_json(value));
  json["rate"] = figure_json(latest_rate(history, topic));
  json["recent"] = std::move(recent);
}

}  // namespace moldau::console
