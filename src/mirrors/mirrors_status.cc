// What a broker reports about its mirrors: DescribeMirrors, metrics and health.
#include "base/human_readable.h"
#include "mirrors/mirrors_state.h"

namespace moldau::mirrors {

using protocol::DescribeMirrorsResponse;
using protocol::ErrorCode;
using replicas::Partition;

// A trouble that lasts this long is a problem.
static constexpr int64_t mirror_patience_ms = 60'000;

struct Mirrors::Summary {
  std::map<std::string, int64_t> partitions;  // by state
  int64_t lag_records = 0;
  int64_t lag_ms = 0;  // of partitions that are not paused
  int64_t late_records = 0;
  int64_t stuck_count = 0;
  std::string stuck_example;

  void add(const Partition& partition, const PartitionStatus& status) {
    ++partitions[status.state];
    late_records += status.late_records;
    if (partition.is_mirrored()) lag_records += std::max<int64_t>(status.source_end_offset - status.end_offset, 0);
    if (status.state != "PAUSED") lag_ms = std::max(lag_ms, status.lag_ms);
    if (status.state != "FAILED" && status.trouble_ms < mirror_patience_ms) return;
    if (stuck_count++ == 0)
      stuck_example = fmt::format("{}-{} is {}: {}", partition.topic(), partition.index(), status.state, status.reason);
  }
};

task<DescribeMirrorsResponse> Mirrors::describe([[maybe_unused]] security::Authorized access,
                                                protocol::DescribeMirrorsRequest request) {
  co_return co_await runtime::call_on(replicas_.first_shard().shard,
                                      [&] { return describe_locally(std::move(request)); });
}

task<DescribeMirrorsResponse> Mirrors::describe_locally(protocol::DescribeMirrorsRequest request) {
  DescribeMirrorsResponse response;
  for (const auto& [name, entry] : entries_) {
    if (entry->mirror == nullptr || (!request.name.empty() && request.name != name)) continue;
    bool is_synced = true;
    if (request.syncs_first) is_synced = co_await sync_now(name);
    if (!is_synced)
      co_return DescribeMirrorsResponse{.error_code = ErrorCode::request_timed_out,
                                        .error_message = "The source is slow to respond, or does not."};
    response.mirrors.push_back(co_await describe_mirror(name));
  }
  co_return response;
}

// In this order, so that the offsets are not lowered to an end that is no longer current.
task<bool> Mirrors::sync_now(std::string name) {
  const int64_t deadline_us = runtime::Shard::current().now_us() + 20'000'000;
  Entry& entry = *entries_.at(name);
  if (!is_started_) co_return false;
  if (!co_await entry.topics.run_now(deadline_us)) co_return false;
  std::atomic<bool> is_surveyed = true;
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the tasks
  co_await shards_.on_all([&](ShardState& state) -> task<void> {
    if (state.aborts.is_stopping()) co_return;
    if (!co_await state.copier_of(name).survey(deadline_us)) is_surveyed = false;
  });
  const bool has_offsets = co_await entry.offsets.run_now(deadline_us);
  co_return is_surveyed&& has_offsets;
}

task<DescribeMirrorsResponse::Mirror> Mirrors::describe_mirror(std::string name) {
  const Entry& entry = *entries_.at(name);
  DescribeMirrorsResponse::Mirror described{.name = name};
  if (entry.mirror == nullptr) co_return described;
  described.state = name_of(entry.mirror->settings.state);
  for (const auto& [key, value] : entry.mirror->settings.raw)
    if (!metadata::is_secret_setting(key)) described.settings.push_back({key, value});
  for (const SyncStatus* sync : {&entry.offsets.status(), &entry.topics.status()}) {
    described.notes.insert(described.notes.begin(), sync->notes.begin(), sync->notes.end());
    described.pending_offsets += sync->pending_offsets;
    if (sync->error.empty()) continue;
    described.sync_error = sync->error;
    described.sync_error_ms = runtime::Shard::current().now_ms() - sync->error_since_ms;
  }
  using ByTopic = std::unordered_map<Uuid, std::vector<PartitionStatus>>;
  std::vector<ByTopic> by_shard = co_await shards_.on_all([&name](const ShardState& state) {
    ByTopic statuses;
    if (const auto found = state.copiers.find(name); found != state.copiers.end())
      found->second.visit([&](const Partition& partition, const PartitionStatus& status) {
        statuses[partition.topic_id()].push_back(status);
      });
    return statuses;
  });
  const metadata::MetadataImagePtr image = replicas_.first_shard().image;
  for (const metadata::Topic* topic : metadata::topics_of_mirror(*image, name)) {
    auto& added = described.topics.emplace_back(
        topic->name, std::string(name_of(metadata::mirror_config(*image, topic->name).state)),
        static_cast<int32_t>(topic->partitions.size()));
    for (ByTopic& statuses : by_shard)
      if (const auto found = statuses.find(topic->id); found != statuses.end())
        std::ranges::move(found->second, std::back_inserter(added.partitions));
  }
  co_return described;
}

task<std::map<std::string, Mirrors::Summary>> Mirrors::summarize() {
  std::map<std::string, Summary> summaries;
  for (const auto& [name, entry] : entries_)
    if (entry->mirror != nullptr) summaries[name] = {};
  for (const auto& state : shards_)
    co_await runtime::call_on(state->shard.shard, [&] {
      for (const auto& [name, copier] : state->copiers)
        copier.visit(
            [&](const Partition& partition, const PartitionStatus& status) { summaries[name].add(partition, status); });
      return runtime::ready();
    });
  co_return summaries;
}

task<void> Mirrors::watch_problems() {
  while (co_await background_.sleep_ms(2'000)) {
    std::vector<std::string> found;
    for (const auto summaries = co_await summarize(); const auto& [name, summary] : summaries)
      if (summary.stuck_count > 0)
        found.push_back(fmt::format("mirror {} does not copy {}; {}", name,
                                    pluralize(static_cast<size_t>(summary.stuck_count), "partition"),
                                    summary.stuck_example));
    for (const auto& [name, entry] : entries_)
      for (const SyncStatus* sync : {&entry->topics.status(), &entry->offsets.status()})
        if (!sync->error.empty() && runtime::Shard::current().now_ms() - sync->error_since_ms >= mirror_patience_ms)
          found.push_back(fmt::format("mirror {} {}", name, sync->error));
    problems_.with([&](std::vector<std::string>& problems) { problems = std::move(found); });
  }
}

std::vector<std::string> Mirrors::problems(const metadata::MetadataImage*) const {
  return problems_.with([](const std::vector<std::string>& problems) { return problems; });
}

task<std::vector<MetricFamily>> Mirrors::collect_metrics() {
  if (entries_.empty()) co_return std::vector<MetricFamily>();
  MetricFamilies families;
  auto& partitions = families.gauge("moldau_mirror_partitions", "Mirror partitions that this broker leads, by state.");
  auto& lag_records =
      families.gauge("moldau_mirror_lag_records", "Records at the source that these partitions lack, as last seen.");
  auto& lag = families.gauge("moldau_mirror_lag_seconds",
                             "The longest time since one of them, unless paused, had all of the source's records.");
  auto& late = families.gauge("moldau_mirror_late_records",
                              "Records at the source that were not copied before the mirror stopped.");
  auto& failing = families.gauge("moldau_mirror_sync_failing_seconds",
                                 "For how long topics, ACLs or group offsets could not be synced.");
  auto& omissions =
      families.gauge("moldau_mirror_omissions", "Topics, configs, groups and the like that the mirror leaves out.");
  for (auto summaries = co_await summarize(); auto& [name, summary] : summaries) {
    const MetricLabels labels{{"mirror", name}};
    for (const char* state : {"MIRRORING", "WAITING", "FAILED", "PAUSED", "STOPPED"})
      partitions.add(summary.partitions[state], {{"mirror", name}, {"state", state}});
    lag_records.add(summary.lag_records, labels);
    lag.add(static_cast<double>(summary.lag_ms) / 1000, labels);
    late.add(summary.late_records, labels);
    if (!entries_.contains(name)) continue;
    int64_t failing_ms = 0;
    size_t note_count = 0;
    for (const SyncStatus* sync : {&entries_.at(name)->topics.status(), &entries_.at(name)->offsets.status()}) {
      if (!sync->error.empty())
        failing_ms = std::max(failing_ms, runtime::Shard::current().now_ms() - sync->error_since_ms);
      note_count += sync->notes.size();
    }
    failing.add(static_cast<double>(failing_ms) / 1000, labels);
    omissions.add(note_count, labels);
  }
  co_return families.take();
}

}  // namespace moldau::mirrors
