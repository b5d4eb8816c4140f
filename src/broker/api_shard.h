// ApiShard holds the state shared by all requests on one shard: the authorizer, fetch sessions, and metrics.
//
// Owned by the Broker, one per shard, and used on that shard only.
#pragma once

#include <array>
#include <memory>
#include <unordered_map>

#include "broker/describe_limiter.h"
#include "broker/fetch/fetch_session.h"
#include "broker/fetch/share_sessions.h"
#include "broker/metered_client.h"
#include "broker/notable_clients.h"
#include "broker/notable_writers.h"
#include "broker/rejected_records.h"
#include "broker/rejection.h"
#include "broker/request_memory.h"
#include "protocol/api_table.h"
#include "protocol/response_budget.h"
#include "replicas/replicas.h"
#include "security/authorizer.h"

namespace moldau::broker {

struct ApiMetrics {
  Counter* requests = nullptr;
  LatencyHistogram* latency = nullptr;
};

class ApiShard {
 public:
  ApiShard(replicas::ReplicaShard& replicas, SharedQuotaBuckets& buckets);

  replicas::ReplicaShard& replicas;
  runtime::Shard& shard;
  std::unique_ptr<security::Authorizer> authorizer;  // used for all authorization checks on this shard
  std::shared_ptr<const security::AclIndex> acls;    // those of `authorizer`
  uint64_t acl_version = 0;                          // incremented on every ACL change
  RejectionLog rejections;
  RejectedRecords rejected_records;
  const runtime::MemoryPlan memory_plan;
  RequestMemory request_memory;
  protocol::ResponsePool describe_pool;
  DescribeLimiter describe_limiter;
  runtime::Mutex regex_mutex;    // allows one regex matching job at a time; see match_names.h
  runtime::Mutex listing_mutex;  // allows one large Metadata response at a time
  FetchSessionCache fetch_sessions;
  Counter& partition_reads;         // partition reads for Fetch requests
  LatencyHistogram& fetch_latency;  // without the time spent waiting for records
  // The maximum number of files that one Fetch response keeps open per shard. Without this limit, consumers catching up
  // on many partitions could exhaust the file descriptors.
  const size_t max_open_files_per_fetch;
  ShareSessions share_sessions;
  NotableWriters notable_writers;
  NotableClients notable_clients;
  MeteredClients metered_clients;

  // The latest metadata image; empty until the first one is published. A handler copies the pointer once and uses the
  // same image until it returns.
  [[nodiscard]] const metadata::MetadataImagePtr& image() const;
  [[nodiscard]] ApiMetrics& api_metrics(int16_t api_key);
  // Adds to a partition's fetched-bytes metric for records sent to a connection on this shard. Any shard may own the
  // partition.
  void record_fetched_bytes(const replicas::PartitionKey& key, uint64_t bytes);
  [[nodiscard]] uint64_t fetched_bytes(const replicas::PartitionKey& key) const;
  void remove_fetch_metrics(const metadata::Topic& topic);
  // Whether a topic auto-creation failure may be logged now. Returns true at most once per minute, because clients
  // retry several times per second.
  [[nodiscard]] bool should_log_auto_create_failure();

 private:
  int64_t next_auto_create_log_us_ = 0;
  std::array<ApiMetrics, protocol::api_index_count> api_metrics_{};
  std::unordered_map<replicas::PartitionKey, uint64_t, replicas::PartitionKeyHash> fetched_bytes_;
};

}  // namespace moldau::broker
