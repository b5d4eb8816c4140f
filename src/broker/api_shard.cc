#include "broker/api_shard.h"

#include "protocol/api_table.h"
#include "security/acl/acl_authorizer.h"

namespace moldau::broker {

static size_t fetch_session_slots(const replicas::Replicas& replicas) {
  const int32_t node_slots = replicas.config.fetch.max_incremental_fetch_session_cache_slots;
  return static_cast<size_t>(std::max(node_slots, 0)) / replicas.environment.shards().size();
}

static size_t share_session_slots(const replicas::Replicas& replicas) {
  const size_t shards = replicas.environment.shards().size();
  return (static_cast<size_t>(replicas.config.groups.share.max_share_sessions) + shards - 1) / shards;
}

static std::unique_ptr<security::Authorizer> make_authorizer(replicas::ReplicaShard& shard) {
  const std::optional<metadata::AuthorizerConfig>& config = shard.replicas.config.authorizer;
  if (!config) return security::allow_all();
  const auto count_denial = [&metrics = shard.metrics](protocol::ApiKey api) {
    metrics
        .counter("moldau_denied_total", "Authorization denials, by API.",
                 {{"api", std::string(protocol::api_info(api).name)}})
        .add();
  };
  return std::make_unique<security::AclAuthorizer>(
      *config, [&clock = shard.shard] { return clock.now_us() / 1000; }, count_denial);
}

ApiShard::ApiShard(replicas::ReplicaShard& replica_shard, SharedQuotaBuckets& buckets)
    : replicas(replica_shard),
      shard(replica_shard.shard),
      authorizer(make_authorizer(replica_shard)),
      rejections(replica_shard.metrics),
      rejected_records(replica_shard.metrics),
      memory_plan(replica_shard.replicas.environment.memory_plan()),
      request_memory(
          memory_plan.requests_bytes,
          [&replica_shard] { return replica_shard.replicas.environment.memory_alarm() >= AlarmLevel::no_new_members; }),
      describe_pool{memory_plan.describe_responses_bytes},
      fetch_sessions(fetch_session_slots(replica_shard.replicas), replica_shard.replicas.environment.random(),
                     SessionMemory::of(memory_plan), {.limit_bytes = memory_plan.follower_sessions_bytes}),
      partition_reads(replica_shard.metrics.counter(
          "moldau_fetch_partition_reads_total",
          "Partition reads for Fetch requests, including those that returned no records.")),
      fetch_latency(replica_shard.metrics.histogram(
          "moldau_fetch_latency_seconds", "Time to serve a Fetch request, without waiting for records to arrive.")),
      max_open_files_per_fetch(std::max<size_t>(replica_shard.replicas.environment.descriptor_limit() / 16 /
                                                    replica_shard.replicas.environment.shards().size(),
                                                16)),
      share_sessions(share_session_slots(replica_shard.replicas), replica_shard.shard.index(),
                     SessionMemory::of(memory_plan)),
      metered_clients(buckets, replica_shard.replicas.static_config, replica_shard.metrics) {}

const metadata::MetadataImagePtr& ApiShard::image() const {
  static const metadata::MetadataImagePtr empty_image = std::make_shared<const metadata::MetadataImage>();
  return replicas.image == nullptr ? empty_image : replicas.image;
}

void ApiShard::record_fetched_bytes(const replicas::PartitionKey& key, uint64_t bytes) {
  if (const auto found = fetched_bytes_.find(key); found != fetched_bytes_.end())
    found->second += bytes;
  else if (image()->find_topic(key.topic_id) != nullptr)
    fetched_bytes_.emplace(key, bytes);
}

uint64_t ApiShard::fetched_bytes(const replicas::PartitionKey& key) const {
  const auto found = fetched_bytes_.find(key);
  return found == fetched_bytes_.end() ? 0 : found->second;
}

void ApiShard::remove_fetch_metrics(const metadata::Topic& topic) {
  for (const metadata::Partition& partition : topic.partitions) fetched_bytes_.erase({topic.id, partition.index});
}

bool ApiShard::should_log_auto_create_failure() {
  constexpr int64_t interval_us = 60'000'000;
  if (shard.now_us() < next_auto_create_log_us_) return false;
  next_auto_create_log_us_ = shard.now_us() + interval_us;
  return true;
}

ApiMetrics& ApiShard::api_metrics(int16_t api_key) {
  ApiMetrics& entry = api_metrics_[protocol::api_index(api_key)];
  if (entry.requests == nullptr) {
    const std::string name(protocol::find_api(api_key)->name);
    entry.requests = &replicas.metrics.counter("moldau_requests_total", "Requests completed.", {{"api", name}});
    entry.latency = &replicas.metrics.histogram("moldau_request_latency_seconds",
                                                "Time from request arrival to response.", {{"api", name}});
  }
  return entry;
}

}  // namespace moldau::broker
