#include "workload.h"

#include <algorithm>

#include "client/admin/topics.h"
#include "local_segments.h"
#include "protocol/messages/update_features_request.h"
#include "protocol/messages/update_features_response.h"

namespace moldau::sim {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;

Partition partition_name(const client::TopicPartition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.partition);
}

client::TopicPartition topic_partition(int partition) { return {.topic = topic_name, .partition = partition}; }

std::vector<client::TopicPartition> all_partitions(const Workload& workload) {
  std::vector<client::TopicPartition> all;
  for (int i = 0; i < workload.partitions; ++i) all.push_back(topic_partition(i));
  for (int i = 0; workload.has_derived_topic && i < workload.partitions; ++i) all.push_back({derived_topic_name, i});
  return all;
}

int Workload::total_boot_count() const {
  int total_boot_count = 0;
  for (const Server* broker : brokers) total_boot_count += broker->machine.boots();
  return total_boot_count;
}

client::ClusterOptions cluster_options(const Workload& workload) {
  client::ClusterOptions options;
  options.bootstrap.clear();
  for (const Server* broker : workload.brokers) options.bootstrap.push_back(broker->address());
  // Clients bootstrap from different brokers.
  if (workload.is_cluster())
    std::ranges::rotate(
        options.bootstrap,
        options.bootstrap.begin() + static_cast<ptrdiff_t>(workload.world.random().below(workload.brokers.size())));
  options.connection.connect_timeout_ms = 2000;
  options.connection.request_timeout_ms = 5000;
  options.retry_timeout_ms = 5000;
  return options;
}

void check_client_error(Workload& workload, const char* client_name, const client::Error& error) {
  bool is_violation = error.kind == client::Error::Kind::malformed;
  switch (error.code) {
    case ErrorCode::unknown_server_error:
    case ErrorCode::invalid_record:
    case ErrorCode::out_of_order_sequence_number:
    case ErrorCode::invalid_producer_epoch:
    case ErrorCode::unknown_producer_id:
    case ErrorCode::invalid_request:
      is_violation = true;
      break;
    case ErrorCode::corrupt_message:
      // The client reports a wrong CRC with the same code, and a broker must never pass on a corrupt download.
      is_violation = !workload.has_disk_corruption &&
                     (is_violation || !workload.tiering || !workload.tiering->has_corrupt_downloads);
      break;
    case ErrorCode::offset_out_of_range:
      is_violation = !workload.has_retention;
      break;
    default:
      break;
  }
  if (is_violation)
    workload.violations.push_back(
        fmt::format("{} got an unexpected error at {} us: {}", client_name, workload.world.now_us(), error.message));
}

// Without a restart, only a replica whose disk lacks the producer's latest batches may reject one. After a sleep, it
// cannot find the original of a retry. If it has started its log between the last batch and its marker, it expects
// sequence 0, as in Kafka.
bool is_from_lost_producer_state(const Workload& workload, const client::Error& error, int process, int boot_count) {
  if (error.code != protocol::ErrorCode::out_of_order_sequence_number) return false;
  if (boot_count != workload.total_boot_count()) return true;
  std::map<Partition, int64_t> last_offsets;
  for (const Operation& operation : workload.history.operations)
    for (const SentRecord& sent : operation.sent)
      if (operation.process == process && sent.offset &&
          error.message.contains("cannot write to " + sent.partition + ":"))
        last_offsets[sent.partition] = *sent.offset;
  for (const auto& [partition, last_offset] : last_offsets)
    for (const Server* broker : workload.brokers)
      for (const std::vector<SegmentFile>& segments : local_segments(*broker, partition))
        if (last_offset < segments.front().base_offset) return true;
  return false;
}

namespace {

using Configs = std::vector<std::pair<std::string, std::string>>;

task<bool> ensure_topic(Cluster& cluster, const Workload& workload, const char* name, Configs configs) {
  if (const std::optional<TieringPlan>& tiering = workload.tiering)
    configs.insert(configs.end(), {{"remote.storage.enable", "true"},
                                   {"local.retention.ms", std::to_string(tiering->local_retention_ms)},
                                   {"local.retention.bytes", std::to_string(tiering->local_retention_bytes)},
                                   {"segment.jitter.ms", "200"}});  // so that the replicas' segments differ
  const auto created =
      co_await client::create_topic(cluster, {.name = name,
                                              .partitions = workload.partitions,
                                              .replication_factor = static_cast<int16_t>(workload.replication_factor()),
                                              .configs = std::move(configs)});
  co_return created.has_value() || created.error().code == ErrorCode::topic_already_exists;
}

// Downgrades transaction.version to 0, the Kafka 3 transaction protocol.
task<bool> downgrade_transaction_version(Cluster& cluster) {
  constexpr int8_t safe_downgrade = 2;
  protocol::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = "transaction.version";
  update.max_version_level = 0;
  update.upgrade_type = safe_downgrade;
  const auto response = co_await cluster.call_any<protocol::UpdateFeaturesResponse>(std::move(request));
  co_return response && response->message.error_code == ErrorCode::none;
}

}  // namespace

std::optional<Bytes> key_for(Workload& workload, Value value) {
  if (workload.history.share_keys == 0 || value % 8 == 0) return std::nullopt;
  const int key = static_cast<int>(value % static_cast<Value>(workload.history.share_keys));
  workload.history.keys[value] = key;
  return Bytes(1, static_cast<std::byte>(key));
}

static task<bool> try_prepare_cluster(Cluster& cluster, Workload& workload) {
  bool is_ok = !workload.uses_legacy_transactions || co_await downgrade_transaction_version(cluster);
  if (is_ok && workload.has_derived_topic)
    is_ok = co_await ensure_topic(cluster, workload, derived_topic_name,
                                  {{"message.timestamp.after.max.ms", "9223372036854775807"}});
  if (is_ok && workload.has_delayed_topic)
    is_ok = co_await ensure_topic(cluster, workload, target_topic_name, {{"segment.ms", "1000"}});
  if (is_ok && workload.has_delayed_topic)
    is_ok = co_await ensure_topic(
        cluster, workload, delayed_topic_name,
        {{"moldau.schedule.target", target_topic_name}, {"segment.ms", "1000"}, {"retention.ms", "2000"}});
  if (is_ok) is_ok = co_await ensure_topic(cluster, workload, topic_name, workload.topic_configs);
  if (is_ok && workload.history.has_share_group) is_ok = co_await prepare_share_group(cluster, workload);
  co_return is_ok;
}

task<void> prepare_cluster(runtime::Environment& environment, Workload& workload) {
  workload.wall_clock_origin_ms = environment.wall_clock_ms() - workload.world.now_us() / 1000;
  while (!workload.topic_exists) {
    Cluster cluster(environment, cluster_options(workload));
    workload.topic_exists = co_await try_prepare_cluster(cluster, workload);
    co_await cluster.close();
    co_await runtime::sleep_ms(200);
  }
}

}  // namespace moldau::sim
