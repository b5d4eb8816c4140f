// The totals and the JSON of a mirror, for the CLI and the console.
#pragma once

#include <boost/json/object.hpp>

#include "client/admin/mirrors.h"

namespace moldau::tooling {

struct MirrorTotals {
  std::string state;  // FAILED or WAITING if any partition is
  int64_t partition_count = 0;
  int64_t copied_records = 0;
  int64_t lag_records = 0;
  int64_t lag_ms = 0;           // the longest
  int64_t contact_age_ms = -1;  // the shortest; -1 if there was none
  int64_t late_records = 0;
  bool is_lag_known = true;

  // Rounded down, so it is 100 only without a lag.
  [[nodiscard]] int copied_percent() const;
};
[[nodiscard]] MirrorTotals totals_of(const client::MirrorTopic& topic);
[[nodiscard]] MirrorTotals totals_of(const client::MirrorStatus& mirror);

enum class MirrorDetail : uint8_t {
  totals,
  troubles,  // also the topics, with those partitions that are WAITING or FAILED
  partitions,
};
[[nodiscard]] boost::json::object mirror_json(const client::MirrorStatus& mirror, MirrorDetail detail);

}  // namespace moldau::tooling
