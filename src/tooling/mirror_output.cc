#include "tooling/mirror_output.h"

#include <boost/json/array.hpp>

#include "base/human_readable.h"

namespace moldau::tooling {
namespace {

void add_to_totals(MirrorTotals& totals, const client::MirrorTopic& topic) {
  for (const client::MirrorPartition& partition : topic.partitions) {
    if (partition.state == "FAILED" || (partition.state == "WAITING" && totals.state != "FAILED"))
      totals.state = partition.state;
    ++totals.partition_count;
    totals.copied_records += partition.end_offset - partition.start_offset;
    totals.lag_records += client::lag_of(partition);
    totals.lag_ms = std::max(totals.lag_ms, partition.lag_ms);
    totals.late_records += partition.late_records;
    if (partition.source_end_offset < 0 && partition.state != "STOPPED") totals.is_lag_known = false;
    if (partition.contact_age_ms >= 0 &&
        (totals.contact_age_ms < 0 || partition.contact_age_ms < totals.contact_age_ms))
      totals.contact_age_ms = partition.contact_age_ms;
  }
}

boost::json::object totals_json(const std::string& name, const MirrorTotals& totals) {
  return {{"name", name},
          {"state", totals.state},
          {"partition_count", totals.partition_count},
          {"copied_percent", totals.copied_percent()},
          {"lag", totals.lag_records},
          {"lag_ms", totals.lag_ms},
          {"contact_age_ms", totals.contact_age_ms},
          {"late_records", totals.late_records}};
}

boost::json::object mirror_partition_json(const client::MirrorPartition& partition) {
  return {{"partition", partition.partition_index},
          {"state", partition.state},
          {"reason", to_utf8(partition.reason)},
          {"start_offset", partition.start_offset},
          {"end_offset", partition.end_offset},
          {"source_end_offset", partition.source_end_offset},
          {"lag", client::lag_of(partition)},
          {"lag_ms", partition.lag_ms},
          {"open_transaction", partition.has_open_transaction},
          {"late_records", partition.late_records}};
}

}  // namespace

int MirrorTotals::copied_percent() const {
  if (lag_records == 0 && is_lag_known) return 100;
  const double share = static_cast<double>(copied_records) /
                       std::max(static_cast<double>(copied_records) + static_cast<double>(lag_records), 1.0);
  return std::min(static_cast<int>(100 * share), 99);
}

MirrorTotals totals_of(const client::MirrorTopic& topic) {
  MirrorTotals totals{.state = topic.state};
  add_to_totals(totals, topic);
  return totals;
}

MirrorTotals totals_of(const client::MirrorStatus& mirror) {
  MirrorTotals totals{.state = mirror.state};
  for (const client::MirrorTopic& topic : mirror.topics) add_to_totals(totals, topic);
  return totals;
}

boost::json::object mirror_json(const client::MirrorStatus& mirror, MirrorDetail detail) {
  boost::json::object json = totals_json(mirror.name, totals_of(mirror));
  boost::json::object& settings = json["settings"].emplace_object();
  for (const auto& setting : mirror.settings) settings[setting.name] = to_utf8(setting.value);
  json["sync_error"] = to_utf8(mirror.sync_error);
  boost::json::array& notes = json["notes"].emplace_array();
  for (const std::string& note : mirror.notes) notes.emplace_back(to_utf8(note));
  if (detail == MirrorDetail::totals) return json;
  boost::json::array& topics = json["topics"].emplace_array();
  for (const client::MirrorTopic& topic : mirror.topics) {
    boost::json::object added = totals_json(topic.name, totals_of(topic));
    boost::json::array& partitions = added["partitions"].emplace_array();
    for (const client::MirrorPartition& partition : topic.partitions)
      if (detail == MirrorDetail::partitions || !partition.reason.empty())
        partitions.push_back(mirror_partition_json(partition));
    topics.push_back(std::move(added));
  }
  return json;
}

}  // namespace moldau::tooling
