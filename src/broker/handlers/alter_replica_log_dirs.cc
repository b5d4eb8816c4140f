// AlterReplicaLogDirs (KIP-113): moves local replicas to other log directories. For a replica that does not exist yet,
// it records the preferred directory.
#include <map>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/alter_replica_log_dirs_request.h"
#include "protocol/messages/alter_replica_log_dirs_response.h"
#include "replicas/directories/directory_set.h"
#include "replicas/maintenance/replica_mover.h"

namespace moldau::broker {

using protocol::AlterReplicaLogDirsRequest;
using protocol::AlterReplicaLogDirsResponse;
using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;

namespace {

constexpr size_t name_max_bytes = 255;

using TopicPartition = std::pair<std::string, int32_t>;

// Whether the future log's directory name would exceed the file name limit. Kafka shortens the directory names of
// deleted logs, but not of future logs.
bool is_future_dir_name_too_long(const std::string& topic, int32_t partition) {
  return topic.size() + std::to_string(partition).size() + std::string_view("-.-future").size() + 32 > name_max_bytes;
}

ErrorCode validate_move(const replicas::LogDir* target, const TopicPartition& requested) {
  if (is_future_dir_name_too_long(requested.first, requested.second)) return ErrorCode::invalid_topic_exception;
  if (target == nullptr) return ErrorCode::log_dir_not_found;
  if (target->is_offline()) return ErrorCode::kafka_storage_error;
  return target->is_cordoned ? ErrorCode::invalid_replica_assignment : ErrorCode::none;
}

task<void> move(Broker& broker, Partition& partition, replicas::LogDir& target, ErrorCode& error_code) {
  const replicas::ReplicaShard& owner = broker.replicas.shard_of(partition.topic_id(), partition.index());
  error_code = co_await broker.mover.for_shard(owner).move(partition.shared_from_this(), target);
}

}  // namespace

task<Reply> handle_alter_replica_log_dirs(RequestContext& context, Gate<ApiKey::alter_replica_log_dirs> gate) {
  MOLDAU_DECODE(AlterReplicaLogDirsRequest, request, context);
  Broker& broker = context.broker;
  const metadata::MetadataImagePtr image = context.image();
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  // If a partition is listed under several directories, the last one wins.
  std::map<TopicPartition, replicas::LogDir*> requested;
  for (const auto& directory : request.dirs)
    for (const auto& topic : directory.topics)
      for (const int32_t partition : topic.partitions)
        requested[{topic.name, partition}] = broker.replicas.directories->find(directory.path);

  std::map<TopicPartition, ErrorCode> errors;
  std::vector<PartitionCall> calls;
  for (const auto& [name, target] : requested) {
    ErrorCode& error_code = errors[name];
    error_code = access ? validate_move(target, name) : ErrorCode::cluster_authorization_failed;
    if (error_code != ErrorCode::none) continue;
    const metadata::Topic* topic = image->find_topic(name.first);
    const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(name.second);
    if (state == nullptr || !state->has_replica(broker.config.node_id.value())) {
      error_code = state == nullptr ? ErrorCode::unknown_topic_or_partition : ErrorCode::replica_not_available;
      co_await runtime::call_on(broker.replicas.first_shard().shard, [&] {
        broker.replicas.directories->set_preferred_directory(name.first, name.second, *target);
        return runtime::ready();
      });
      continue;
    }
    calls.push_back({.access = *access,
                     .key = {topic->id, name.second},
                     .run = [&broker, target, &error_code](
                                Partition& partition) { return move(broker, partition, *target, error_code); },
                     .reject =
                         [&error_code](ErrorCode error) {
                           error_code =
                               error == ErrorCode::not_leader_or_follower ? ErrorCode::replica_not_available : error;
                         },
                     .accepts_any_replica = true});
  }
  co_await call_partitions(broker.replicas, std::move(calls));

  AlterReplicaLogDirsResponse response;
  for (const auto& [name, error] : errors) {
    if (response.results.empty() || response.results.back().topic_name != name.first)
      response.results.emplace_back().topic_name = name.first;
    auto& partition = response.results.back().partitions.emplace_back();
    partition.partition_index = name.second;
    partition.error_code = error;
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
