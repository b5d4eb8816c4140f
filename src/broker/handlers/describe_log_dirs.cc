// DescribeLogDirs (KIP-113): the replicas and disk space of each directory in log.dirs.
#include <deque>
#include <ranges>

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

using ReplicaSizes = std::deque<ReplicaSize>;

task<ReplicaSizes> collect_replica_sizes(const ReplicaShard& shard, const DescribeLogDirsRequest& request) {
  ReplicaSizes sizes;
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

void add_replicas(std::vector<ReplicaSizes> per_shard, DescribeLogDirsResponse& response) {
  std::vector<const ReplicaSize*> sorted;
  for (const ReplicaSize& size : per_shard | std::views::join) sorted.push_back(&size);
  std::ranges::sort(sorted, {}, [](const ReplicaSize* size) { return std::tie(size->topic, size->partition); });
  for (const ReplicaSize* size : sorted) {
    const auto result =
        std::ranges::find(response.results, size->directory, &DescribeLogDirsResponse::DescribeLogDirsResult::log_dir);
    if (result == response.results.end() || result->error_code != ErrorCode::none) continue;
    if (result->topics.empty() || result->topics.back().name != size->topic)
      result->topics.push_back({.name = size->topic});
    auto& partitions = result->topics.back().partitions;
    if (!partitions.empty() && partitions.back().partition_index == size->partition) continue;  // requested twice
    partitions.push_back({.partition_index = size->partition,
                          .partition_size = size->bytes,
                          .offset_lag = size->lag,
                          .is_future_key = size->is_future});
  }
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
  std::vector<ReplicaSizes> per_shard = co_await replicas.shards.on_all(
      [&request](const ReplicaShard& shard) { return collect_replica_sizes(shard, request); });
  DescribeLogDirsResponse response;
  for (const auto& directory : replicas.directories->directories()) {
    auto& result = response.results.emplace_back();
    result.log_dir = directory->path();
    result.is_cordoned = context.version >= 5 && directory->is_cordoned;
    result.has_losses = context.version >= 2 && !directory->files->losses().is_empty();
    if (directory->state() >= replicas::DirectoryState::hung) {
      result.error_code = ErrorCode::kafka_storage_error;
      result.is_hung = context.version >= 2 && !directory->is_offline();
      continue;
    }
    const auto space = co_await replicas.environment.files().space(directory->path());
    if (!space) continue;
    result.total_bytes = static_cast<int64_t>(space->total_bytes);
    result.usable_bytes = static_cast<int64_t>(space->free_bytes);
  }
  size_t count = 0;
  for (const ReplicaSizes& sizes : per_shard) count += sizes.size();
  co_return co_await make_bulk_reply(replicas.environment, context, count, [&] {
    add_replicas(std::move(per_shard), response);
    return std::move(response);
  });
}

}  // namespace moldau::broker
