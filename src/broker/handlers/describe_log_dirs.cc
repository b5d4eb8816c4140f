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
#include "runtime/slices.h"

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

task<std::vector<ReplicaSize>> collect_replica_sizes(const ReplicaShard& shard, const DescribeLogDirsRequest& request) {
  std::vector<ReplicaSize> sizes;
  const auto add = [&](const metadata::Topic& topic, const metadata::Partition& state, const Partition& partition) {
    sizes.push_back(
        {partition.health()->path(), topic.name, state.index, static_cast<int64_t>(partition.size_bytes())});
    if (const auto found = shard.future_logs.find(partition.key()); found != shard.future_logs.end()) {
      const storage::Log& future = *found->second;
      sizes.push_back({future.log_dir(), topic.name, state.index, static_cast<int64_t>(future.size_bytes()),
                       partition.log_end_offset() - future.log_end_offset(), true});
    }
  };
  const metadata::MetadataImagePtr image = shard.image;
  if (image == nullptr) co_return sizes;
  if (!request.topics) {
    co_await shard.visit_partitions(image, add);
    co_return sizes;
  }
  runtime::Slices slices(256);
  for (const auto& requested : *request.topics)
    for (const int32_t index : requested.partitions) {
      co_await slices.next();
      const metadata::Topic* topic = image->find_topic(requested.topic);
      const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(index);
      if (const Partition* partition = state == nullptr ? nullptr : shard.find(topic->id, index))
        add(*topic, *state, *partition);
    }
  co_return sizes;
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
  runtime::Slices slices(256);
  for (const auto& part : per_shard)
    for (const ReplicaSize& size : part) {
      sizes[size.directory][size.topic][size.partition] = size;
      co_await slices.next();
    }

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
