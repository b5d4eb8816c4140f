#include "broker/broker_metrics.h"

#include "broker/log_families.h"

namespace moldau::broker {

namespace {

MetricFamily& family(std::vector<MetricFamily>& all, std::string name, std::string help) {
  return all.emplace_back(
      MetricFamily{.name = std::move(name), .help = std::move(help), .kind = MetricKind::gauge, .samples = {}});
}

void add_one(std::vector<MetricFamily>& all, std::string name, std::string help, auto value) {
  family(all, std::move(name), std::move(help)).samples.push_back({.value = static_cast<double>(value)});
}

void add_logs(std::vector<MetricFamily>& all, const BrokerFacts& facts, SeriesOf series) {
  LogFamilies logs(all, facts, series, [](const LogFacts&) { return true; });
  logs.add("moldau_log_size_bytes", "Total size of a partition's log segments.",
           [](const LogFacts& log) { return log.size_bytes; });
  logs.add("moldau_log_start_offset", "Log start offset of a partition.",
           [](const LogFacts& log) { return log.start_offset; });
  logs.add("moldau_log_end_offset", "Log end offset of a partition.",
           [](const LogFacts& log) { return log.end_offset; });
  logs.add(
      "moldau_log_unstable_records",
      "Records between the last stable offset and the high watermark, not yet visible to read_committed consumers.",
      [](const LogFacts& log) { return log.unstable_records; });
  logs.add("moldau_log_segments", "Number of log segments in a partition.",
           [](const LogFacts& log) { return log.segments; });

  // Apache Kafka's per-partition metrics, under their JMX exporter names.
  LogFamilies led(all, facts, series, [](const LogFacts& log) { return log.is_led; });
  led.add("kafka_cluster_partition_replicascount", "Number of replicas of a partition.",
          [](const LogFacts& log) { return log.described->replicas.size(); });
  led.add("kafka_cluster_partition_underminisr",
          "1 if the ISR is below min.insync.replicas, so acks=all writes are rejected.",
          [](const LogFacts& log) { return log.is_under_min_isr; });
  led.add("kafka_cluster_partition_atminisr",
          "1 if the ISR is at min.insync.replicas, so losing one more replica will block acks=all writes.",
          [](const LogFacts& log) { return log.is_at_min_isr; });
}

void add_leaderships(std::vector<MetricFamily>& all, const BrokerFacts& facts) {
  const auto count = [&](bool LogFacts::* is) { return std::ranges::count(all_logs(facts), true, is); };
  add_one(all, "moldau_partitions", "Partition replicas hosted by this broker.",
          std::ranges::distance(all_logs(facts)));
  add_one(all, "moldau_leader_partitions", "Partitions that this broker leads.", count(&LogFacts::is_led));
  add_one(all, "moldau_under_replicated_partitions",
          "Partitions led by this broker that have a replica outside the ISR.", count(&LogFacts::is_under_replicated));
  add_one(
      all, "moldau_under_min_isr_partitions",
      "Partitions led by this broker that reject acks=all writes because the ISR is smaller than min.insync.replicas.",
      count(&LogFacts::is_under_min_isr));
}

// Cluster-wide metrics, reported by controllers.
void add_cluster(std::vector<MetricFamily>& all, const BrokerFacts& facts) {
  const metadata::MetadataImage& image = *facts.image;
  size_t offline = 0;
  size_t led_by_others = 0;
  for (const auto& [id, topic] : image.topics_by_id)
    for (const metadata::Partition& partition : topic->partitions) {
      if (partition.leader == metadata::no_leader) ++offline;
      if (!partition.replicas.empty() && partition.leader != partition.replicas.front()) ++led_by_others;
    }
  const auto fenced = std::ranges::count_if(image.brokers, [](const auto& broker) { return broker.second->fenced; });
  add_one(all, "moldau_active_controller", "1 on the active controller.", facts.is_active_controller);
  add_one(all, "moldau_missing_voters", "Voters that have not fetched from this active controller for 10 s.",
          facts.missing_voters);
  add_one(all, "moldau_active_brokers", "Active (unfenced) brokers in the cluster.",
          static_cast<int64_t>(image.brokers.size()) - fenced);
  add_one(all, "moldau_fenced_brokers", "Fenced brokers in the cluster: down, isolated or full.", fenced);
  add_one(all, "moldau_cluster_topics", "Topics in the cluster.", image.topics_by_id.size());
  add_one(all, "moldau_cluster_partitions", "Partitions in the cluster.", image.partition_count);
  add_one(all, "moldau_offline_partitions", "Partitions in the cluster that have no leader.", offline);
  add_one(all, "moldau_not_preferred_leaders", "Partitions in the cluster that are not led by their preferred replica.",
          led_by_others);
}

void add_groups(std::vector<MetricFamily>& all, const BrokerFacts& facts) {
  const auto add = [&](std::string name, std::string help, auto value_of) {
    MetricFamily& to = family(all, std::move(name), std::move(help));
    for (const GroupOffset& offset : facts.offsets)
      if (const std::optional<double> value = value_of(offset))
        to.samples.push_back({.labels = {{"group", offset.group},
                                         {"topic", offset.topic},
                                         {"partition", std::to_string(offset.partition)}},
                              .value = *value});
  };
  using Value = std::optional<double>;
  add("moldau_group_committed_offset", "Committed offset of a group.",
      [](const GroupOffset& offset) -> Value { return static_cast<double>(offset.offset); });
  add("moldau_group_lag_records", "Consumer lag of a group, in records.", [](const GroupOffset& offset) {
    return offset.lag ? Value(static_cast<double>(offset.lag->records)) : std::nullopt;
  });
  add("moldau_group_lag_seconds", "Consumer lag of a group, as the age of the first unconsumed record.",
      [](const GroupOffset& offset) { return offset.lag ? Value(offset.lag->seconds) : std::nullopt; });
  MetricFamily& groups = family(all, "moldau_groups", "Groups by type and state.");
  for (const auto& [kind, count] : facts.groups.groups)
    groups.samples.push_back({.labels = {{"type", std::string(kind.first)}, {"state", std::string(kind.second)}},
                              .value = static_cast<double>(count)});
  MetricFamily& members = family(all, "moldau_group_members", "Number of members in a group.");
  for (const auto& [group, count] : facts.members)
    members.samples.push_back({.labels = {{"group", group}}, .value = static_cast<double>(count)});
  add_one(all, "moldau_group_series_omitted", "Offsets and groups omitted from this scrape to limit memory use.",
          facts.omitted_group_series);
  add_one(all, "moldau_group_rebalances", "Rebalances since this node became the groups' coordinator.",
          facts.groups.rebalances);
}

void add_transactions(std::vector<MetricFamily>& all, const TransactionFacts& facts, int64_t now_ms) {
  using transactions::TransactionState;
  MetricFamily& by_state =
      family(all, "moldau_transactions", "Transactional ids that this node coordinates, by state.");
  for (int8_t i = 0; i <= static_cast<int8_t>(TransactionState::complete_abort); ++i) {
    const auto state = static_cast<TransactionState>(i);
    const auto count = facts.by_state.find(state);
    by_state.samples.push_back({.labels = {{"state", std::string(name_of(state))}},
                                .value = count == facts.by_state.end() ? 0.0 : static_cast<double>(count->second)});
  }
  const int64_t age_ms = facts.oldest_start_ms == INT64_MAX ? 0 : std::max<int64_t>(now_ms - facts.oldest_start_ms, 0);
  add_one(all, "moldau_transactions_oldest_open_seconds", "Age of the oldest open transaction.",
          static_cast<double>(age_ms) / 1000);
}

void add_directories(std::vector<MetricFamily>& all, const std::vector<DirectoryFacts>& directories) {
  MetricFamily last_stops{
      "moldau_log_directory_last_stop", "Type of the previous shutdown, by log directory.", MetricKind::gauge, {}};
  MetricFamily sizes{
      "moldau_log_directory_size_bytes", "Total size of a log directory's file system.", MetricKind::gauge, {}};
  MetricFamily room{
      "moldau_log_directory_free_bytes", "Free space in a log directory's file system.", MetricKind::gauge, {}};
  for (const DirectoryFacts& directory : directories) {
    last_stops.samples.push_back({.labels = {{"directory", directory.path}, {"how", directory.last_stop}}, .value = 1});
    if (!directory.space) continue;
    const MetricLabels labels{{"directory", directory.path}};
    sizes.samples.push_back({.labels = labels, .value = static_cast<double>(directory.space->total_bytes)});
    room.samples.push_back({.labels = labels, .value = static_cast<double>(directory.space->free_bytes)});
  }
  for (MetricFamily* one : {&last_stops, &sizes, &room}) all.push_back(std::move(*one));
}

}  // namespace

std::vector<MetricFamily> broker_metrics(const BrokerFacts& facts, SeriesOf series) {
  std::vector<MetricFamily> all;
  add_one(all, "moldau_memory_alarm", "Memory alarm level, from 0 (none) to 3.",
          std::to_underlying(facts.memory_alarm));
  add_one(all, "moldau_clock_ahead_seconds",
          "Size of a forward wall clock jump, in seconds; 0 while the node trusts the clock.",
          static_cast<double>(facts.clock_ahead_ms) / 1000);
  add_one(all, "moldau_metadata_offset", "Offset of the newest metadata record that this node has applied.",
          facts.image->offset.value());
  if (facts.is_controller) add_cluster(all, facts);
  add_directories(all, facts.directories);
  add_leaderships(all, facts);
  add_logs(all, facts, series);
  add_like_kafka_exporter(all, facts, series);
  add_groups(all, facts);
  add_transactions(all, facts.transactions, facts.wall_clock_ms);
  return all;
}

}  // namespace moldau::broker
