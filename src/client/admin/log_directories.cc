#include "client/admin/log_directories.h"

#include <fmt/format.h>

#include "protocol/messages/alter_replica_log_dirs_request.h"
#include "protocol/messages/alter_replica_log_dirs_response.h"
#include "protocol/messages/describe_log_dirs_request.h"
#include "protocol/messages/describe_log_dirs_response.h"

namespace moldau::client {

using protocol::DescribeLogDirsResponse;

static protocol::DescribeLogDirsRequest describe_all_log_dirs_request() {
  protocol::DescribeLogDirsRequest request;
  request.topics.reset();
  return request;
}

static client_result<std::vector<LogDirectoryMetadata>> parse_log_dirs_response(
    const DescribeLogDirsResponse& response) {
  if (response.error_code != protocol::ErrorCode::none)
    return fail(server_error(response.error_code, "cannot list the log directories"));
  std::vector<LogDirectoryMetadata> directories;
  for (const auto& dir_result : response.results) {
    auto& directory = directories.emplace_back(LogDirectoryMetadata{dir_result.log_dir,
                                                                    dir_result.error_code,
                                                                    dir_result.total_bytes,
                                                                    dir_result.usable_bytes,
                                                                    dir_result.is_cordoned,
                                                                    {},
                                                                    dir_result.is_hung,
                                                                    dir_result.has_losses});
    for (const auto& topic : dir_result.topics)
      for (const auto& partition : topic.partitions)
        directory.replicas.push_back({topic.name, partition.partition_index, partition.partition_size,
                                      partition.offset_lag, partition.is_future_key});
  }
  return directories;
}

task<client_result<std::vector<LogDirectoryMetadata>>> describe_log_dirs(Cluster& cluster) {
  MOLDAU_CO_TRY(const auto response,
                co_await cluster.call_any<DescribeLogDirsResponse>(describe_all_log_dirs_request()));
  co_return parse_log_dirs_response(response.message);
}

task<client_result<std::vector<LogDirectoryMetadata>>> describe_broker_log_dirs(
    Cluster& cluster, int32_t broker_id, std::optional<std::vector<TopicPartition>> partitions) {
  protocol::DescribeLogDirsRequest request = describe_all_log_dirs_request();
  if (partitions) {
    auto& topics = request.topics.emplace();
    for (const TopicPartition& partition : *partitions) {
      if (topics.empty() || topics.back().topic != partition.topic) topics.push_back({.topic = partition.topic});
      topics.back().partitions.push_back(partition.partition);
    }
  }
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await cluster.broker(broker_id));
  MOLDAU_CO_TRY(const auto response, co_await broker->call<DescribeLogDirsResponse>(std::move(request)));
  co_return parse_log_dirs_response(response.message);
}

task<client_result<>> move_replica(Cluster& cluster, std::string topic, int32_t partition, std::string directory,
                                   std::optional<int32_t> broker_id) {
  protocol::AlterReplicaLogDirsRequest request;
  auto& dir_request = request.dirs.emplace_back();
  dir_request.path = directory;
  auto& topic_request = dir_request.topics.emplace_back();
  topic_request.name = topic;
  topic_request.partitions = {partition};
  auto connecting = broker_id ? cluster.broker(*broker_id) : cluster.any_broker();
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await std::move(connecting));
  MOLDAU_CO_TRY(const auto response, co_await broker->call<protocol::AlterReplicaLogDirsResponse>(std::move(request)));
  for (const auto& topic_result : response.message.results)
    for (const auto& entry : topic_result.partitions)
      if (entry.error_code != protocol::ErrorCode::none)
        co_return fail(
            server_error(entry.error_code, fmt::format("cannot move {}-{} to {}", topic, partition, directory)));
  co_return client_result<>{};
}

}  // namespace moldau::client
