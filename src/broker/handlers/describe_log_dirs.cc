// DescribeLogDirs (KIP-113): the replicas and disk space of each directory in log.dirs.
#include <map>
#include <set>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "protocol/messages/describe_log_dirs_request.h"
#include "protocol/messages/describe_log_dirs_response.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"

namespace moldau::broker {

using protocol::DescribeLogDirsRequest;
using protocol::DescribeLogDirsResponse;
using protocol::ErrorCode;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

namespace {

struct ReplicaSize {
  std::string directory;
  std::string topic;
  int32_t partition = 0;
  int64_t bytes = 0;
  int64_t lag = 0;
  bool is_future = false;
};

ReplicaSize size_of(const storage::Log& log) {
  return {.directory = log.log_dir(),
          .topic = log.topic(),
          .partition = log.partition(),
          .bytes = static_cast<int64_t>(log.size_bytes())};
}

std::vector<ReplicaSize> collect_replica_sizes(const ReplicaShard& shard, const DescribeLogDirsRequest& request) {
  std::vector<ReplicaSize> sizes;
  std::set<std::pair<std::string_view, int32_t>> requested;
  if (request.topics)
    for (const auto& topic : *request.topics)
      for (const int32_t index : topic.partitions) requested.emplace(topic.topic, index);
  for (const auto& [key, partition] : shard.partitions) {
    if (request.topics && !requested.contains({partition->topic(), partition->index()})) continue;
    sizes.push_back(size_of(partition->log()));
    const auto future = shard.future_logs.find(key);
    if (future == shard.future_logs.end()) continue;
    ReplicaSize size = size_of(*future->second);
    size.lag = partition->log().log_end_offset() - future->second->log_end_offset();
    size.is_future = true;
    sizes.push_back(std::move(size));
  }
  return sizes;
}

}  // namespace

task<Reply> handle_describe_log_dirs(RequestContext& context, Gate<ApiKey::describe_log_dirs> gate) {
  MOLDAU_DECODE(DescribeLogDirsRequest, request, context);
  if (!gate.may_on_cluster<security::Operation::describe>()) {
    DescribeLogDirsResponse error_response;
    if (context.version >= 3) error_response.error_code = ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  replicas::Replicas& replicas = context.broker.replicas;
  const std::vector<std::vector<ReplicaSize>> per_shard = co_await replicas.shards.on_all(
      [&request](const ReplicaShard& shard) { return collect_replica_sizes(shard, request); });
  std::map<std::string, std::map<std::string, std::map<int32_t, ReplicaSize>>> sizes;
  for (const auto& part : per_shard)
    for (const ReplicaSize& size : part) sizes[size.directory][size.topic][size.partition] = size;

  DescribeLogDirsResponse response;
  for (const auto& directory : replicas.directories->directories()) {
    auto& result = response.results.emplace_back();
    result.log_dir = directory->path();
    result.is_cordoned = context.version >= 5 && directory->is_cordoned;
    if (directory->state() >= replicas::DirectoryState::hung) {
      result.error_code = ErrorCode::kafka_storage_error;
      result.is_hung = context.version >= 2 && !directory->is_offline();
      continue;
    }
    for (const auto& [topic, partitions] : sizes[directory->path()]) {
      auto& topic_response = result.topics.emplace_back();
      topic_response.name = topic;
      for (const auto& [partition, size] : partitions) {
        auto& entry = topic_response.partitions.emplace_back();
        entry.partition_index = partition;
        entry.partition_size = size.bytes;
        entry.offset_lag = size.lag;
        entry.is_future_key = size.is_future;
      }
    }
    const auto space = co_await replicas.environment.files().space(directory->path());
    if (!space) continue;
    result.total_bytes = static_cast<int64_t>(space->total_bytes);
    result.usable_bytes = static_cast<int64_t>(space->free_bytes);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
