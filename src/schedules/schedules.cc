#include "schedules/schedules.h"

#include <ranges>
#include <unordered_map>

#include "replicas/topic_settings.h"
#include "schedules/schedule.h"

namespace moldau::schedules {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

struct Schedules::ShardState {
  ScheduleContext context;
  std::unordered_map<replicas::PartitionKey, std::shared_ptr<Schedule>, replicas::PartitionKeyHash> schedules{};
  // The delivery loops, including those of stopped schedules with a request still in flight. A metadata change does not
  // join these loops, because it must not wait for other brokers.
  runtime::Scope running{};
  bool is_stopped = false;
};

Schedules::Schedules(replicas::Replicas& replicas, coordinators::GroupCoordinators& groups,
                     coordinators::ShareCoordinators& shares, coordinators::CreateTopic create_topic)
    : create_topic_(std::move(create_topic)),
      peers_(replicas::Peers::of(replicas, 10'000)),
      journal_reader_(replicas),
      shards_(replicas.environment.shards(), [&](const runtime::Shard& shard) {
        return std::unique_ptr<ShardState>(new ShardState{
            {replicas.shards.of(shard), peers_, journal_reader_, groups, shares, create_topic_, pending_bytes_}});
      }) {}

Schedules::~Schedules() = default;

static task<void> run_schedule(std::shared_ptr<Schedule> schedule) {
  co_await runtime::yield();
  co_await schedule->run();
}

task<void> Schedules::became_leader(ReplicaShard& shard, Partition& partition) {
  return reconfigured(shard, partition);
}

task<void> Schedules::reconfigured(ReplicaShard& shard, Partition& partition) {
  ShardState& state = shards_.of(shard.shard);
  if (state.is_stopped || partition.is_asleep() || !is_schedule_topic(partition) || partition.is_offline())
    return resigned(shard, partition);
  std::shared_ptr<Schedule>& schedule = state.schedules[{partition.topic_id(), partition.index()}];
  if (!schedule) {
    schedule = std::make_shared<Schedule>(state.context, partition.shared_from_this());
    state.running.spawn(run_schedule(schedule));
  }
  schedule->wake();
  return runtime::ready();
}

task<void> Schedules::resigned(ReplicaShard& shard, Partition& partition) {
  const auto removed = shards_.of(shard.shard).schedules.extract({partition.topic_id(), partition.index()});
  if (!removed.empty()) co_await removed.mapped()->stop();
}

task<void> Schedules::stop() {
  co_await shards_.on_all([](ShardState& state) -> task<void> {
    state.is_stopped = true;
    for (const auto& [key, schedule] : auto(state.schedules)) co_await schedule->stop();
    state.schedules.clear();
  });
  co_await peers_.stop();
  co_await journal_reader_.stop();
  co_await shards_.on_all([](ShardState& state) { return state.running.join(); });
  co_await journal_reader_.stop();  // a schedule may have begun a read meanwhile
}

std::shared_ptr<Schedule> Schedules::find(const Partition& partition) const {
  const auto& schedules = shards_.of(runtime::Shard::current()).schedules;
  const auto found = schedules.find({partition.topic_id(), partition.index()});
  return found == schedules.end() ? nullptr : found->second;
}

bool Schedules::is_schedule_topic(const Partition& partition) const {
  const ReplicaShard& shard = shards_.of(runtime::Shard::current()).context.shard;
  return replicas::topic_config(shard, *shard.image, partition.topic()).is_schedule();
}

task<std::vector<MetricFamily>> Schedules::collect_metrics() {
  const auto per_shard = co_await shards_.on_all([](const ShardState& state) {
    std::vector<std::pair<MetricLabels, ScheduleStatus>> found;
    for (const auto& [key, schedule] : state.schedules)
      found.emplace_back(replicas::partition_labels(schedule->partition().topic(), key.partition), schedule->status());
    return found;
  });
  MetricFamilies families;
  // A negative value means unknown, and is omitted.
  const auto add = [&](const std::string& name, const std::string& help,
                       std::function<double(const ScheduleStatus&)> value_of) {
    MetricFamily& family = name.ends_with("_total") ? families.counter(name, help) : families.gauge(name, help);
    for (const auto& [labels, status] : per_shard | std::views::join)
      if (const double value = value_of(status); value >= 0) family.add(value, labels);
  };
  add("moldau_schedule_waiting_records", "Records of a schedule topic that have not been delivered yet.",
      &ScheduleStatus::waiting_count);
  add("moldau_schedule_due_records", "Pending records that are due, excluding undeliverable records.",
      [](const ScheduleStatus& status) { return std::min(status.due_count, status.waiting_count); });
  add("moldau_schedule_undeliverable_records", "Pending records that the target rejects, or that cannot be read.",
      [](const ScheduleStatus& status) { return std::min(status.undeliverable_count, status.waiting_count); });
  add("moldau_schedule_next_due_timestamp_seconds", "The earliest due time of a pending record.",
      [](const ScheduleStatus& status) { return static_cast<double>(status.next_due_timestamp) / 1000; });
  add("moldau_schedule_stalled", "1 while delivery from a schedule topic partition is stalled.",
      [](const ScheduleStatus& status) { return status.stall.empty() ? 0 : 1; });
  add("moldau_schedule_delivered_records_total", "Records that this leader has appended to the target.",
      &ScheduleStatus::delivered_count);
  add("moldau_schedule_expired_records_total", "Records that expired before they could be delivered.",
      &ScheduleStatus::expired_count);
  co_return families.take();
}

}  // namespace moldau::schedules
