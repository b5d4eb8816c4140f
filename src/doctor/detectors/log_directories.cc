// Detects log directories that are filling up, are full, have failed, or have lost records.
#include <fmt/format.h>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

constexpr int32_t disk_warning_percent = 85;  // the balancer fills no disk beyond this by default
constexpr int32_t disk_critical_percent = 95;
constexpr int64_t ample_free_bytes = int64_t{10} << 30;

void add_failed_disk(Findings& findings, const balancer::Broker& broker, const std::string& path) {
  const bool is_hung = std::ranges::count(broker.hung_disks, path) > 0;
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = is_hung ? "hung disk" : "failed disk",
       .summary = fmt::format("Log directory {} on broker {} {}", path, broker.id, is_hung ? "is hung" : "has failed"),
       .evidence = {is_hung ? "Its disk does not respond. Its replicas return to service by themselves once it does"
                            : "Its replicas are offline until a restart. The broker's log gives the reason"},
       .remedies = {fmt::format("{} broker {}: systemctl stop moldau, fix the cause or put an empty {} of the same "
                                "owner on a new disk, and systemctl start moldau (docs/runbooks/disk.md)",
                                is_hung ? "If it does not return, on" : "On", broker.id, path)}});
}

void add_lost_records(Findings& findings, const balancer::Broker& broker, const std::string& path) {
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = "lost records",
       .summary =
           fmt::format("Log directory {} on broker {} has lost records that no other replica has", path, broker.id),
       .evidence = {fmt::format("{}/moldau.lost lists the partitions. They accept new records", path)},
       .remedies = {"Check the disk, and restore the records or send them again (docs/operations.md#records-are-lost)",
                    fmt::format("Then, on broker {}: rm {}/moldau.lost", broker.id, path)}});
}

std::vector<std::string> disk_space_remedies(const BalanceSnapshot& snapshot, const balancer::Broker& broker,
                                             const std::string& largest_topic) {
  std::vector<std::string> remedies{
      "Grow the file system, or remove other files from it; never delete files in log.dirs"};
  if (largest_topic.empty()) return remedies;
  remedies.push_back(fmt::format("Shorten the retention: moldau topic alter {} --set retention.ms=...", largest_topic));
  if (snapshot.is_controller_balancing)
    remedies.emplace_back(
        "The controller moves replicas off it above moldau.balancer.max.disk.percent, if other disks have room");
  else if (snapshot.model.brokers.size() > 1 || broker.disks.size() > 1)
    remedies.push_back(
        fmt::format("If other disks have room: moldau cluster balance --max-disk-percent {}", disk_warning_percent));
  return remedies;
}

void add_disk_space(Findings& findings, const BalanceSnapshot& snapshot, const balancer::Broker& broker, size_t index) {
  const balancer::Disk& disk = broker.disks[index];
  if (disk.headroom_bytes(disk_warning_percent) >= 0) return;
  std::map<std::string, int64_t> topic_bytes;
  int64_t log_bytes = 0;
  for (const balancer::Partition& partition : snapshot.model.partitions)
    for (const balancer::ReplicaLog& log : partition.logs)
      if (log.broker == broker.id && log.disk == index) {
        topic_bytes[partition.id.topic] += log.size_bytes;
        log_bytes += log.size_bytes;
      }
  // Small logs on a large disk that holds mostly other files, as on a developer's machine.
  if (disk.free_bytes > std::max(log_bytes, ample_free_bytes)) return;
  const auto size = [](int64_t bytes) { return format_size(static_cast<uint64_t>(bytes)); };
  const auto largest = std::ranges::max_element(topic_bytes, {}, [](const auto& entry) { return entry.second; });
  const bool has_logs = log_bytes > 0;
  Finding finding{.severity = disk.headroom_bytes(disk_critical_percent) < 0 ? Severity::critical : Severity::warning,
                  .pitfall = "disk space",
                  .summary = fmt::format("The disk of log directory {} on broker {} is {} full", disk.path, broker.id,
                                         percentage(disk.total_bytes - disk.free_bytes, disk.total_bytes)),
                  .evidence = {fmt::format("{} of {} are free, and the logs take {}", size(disk.free_bytes),
                                           size(disk.total_bytes), size(log_bytes))},
                  .remedies = disk_space_remedies(snapshot, broker, has_logs ? largest->first : "")};
  if (has_logs)
    finding.evidence.push_back(fmt::format("The largest topic is {}, with {}", largest->first, size(largest->second)));
  findings.push_back(std::move(finding));
}

}  // namespace

Findings find_disk_problems(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const balancer::Broker& broker : snapshot.balance.model.brokers) {
    for (const std::string& path : broker.failed_disks) add_failed_disk(findings, broker, path);
    for (const std::string& path : broker.disks_with_losses) add_lost_records(findings, broker, path);
    for (size_t index = 0; index < broker.disks.size(); ++index)
      add_disk_space(findings, snapshot.balance, broker, index);
  }
  return findings;
}

}  // namespace moldau::doctor
