#include "controller/broken_links.h"

#include <utility>

namespace moldau::controller {

using metadata::MetadataImage;

void BrokenLinks::report(const MetadataImage& image, int32_t broker, std::span<const int32_t> unreachable,
                         int64_t now_ms) {
  Report& report = reports_[broker] = {.time_ms = now_ms};
  for (const int32_t peer : unreachable)
    if (peer != broker && image.find_broker(peer) != nullptr) report.unreachable.insert(peer);
}

std::vector<int32_t> BrokenLinks::unreachable_peers(const MetadataImage& image, int32_t broker, int64_t now_ms) const {
  const auto is_recent = [&](const Report& report) { return now_ms - report.time_ms <= report_interval_ms_; };
  std::vector<int32_t> peers;
  const auto own_report = reports_.find(broker);
  if (own_report == reports_.end() || !is_recent(own_report->second)) return peers;
  for (const auto& [peer, report] : reports_) {
    const bool is_broken = own_report->second.unreachable.contains(peer) || report.unreachable.contains(broker);
    if (is_broken && is_recent(report) && image.is_active(peer)) peers.push_back(peer);
  }
  return peers;
}

std::vector<int32_t> BrokenLinks::worst_connected(const MetadataImage& image, int64_t now_ms) {
  std::map<size_t, std::vector<int32_t>> by_links;
  for (const auto& [broker, report] : reports_)
    if (const size_t links = unreachable_peers(image, broker, now_ms).size(); links > 0 && image.is_active(broker))
      by_links[links].push_back(broker);
  const std::vector<int32_t> worst = by_links.empty() ? std::vector<int32_t>{} : by_links.rbegin()->second;
  if (std::exchange(worst_, worst) != worst) worst_since_ms_ = now_ms;
  if (now_ms - worst_since_ms_ < report_interval_ms_) return {};
  return worst;
}

}  // namespace moldau::controller
