#include <utility>

#include "doctor/collectors/collectors.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/record_batch.h"

namespace moldau::doctor {

namespace {

struct BatchSampling {
  int64_t remaining_bytes = 0;
  int64_t deadline_us = 0;
  std::map<TopicPartition, BatchSample> samples;
};

std::optional<BatchSample> sample_of(ByteView batches) {
  std::optional<BatchSample> sample;
  int64_t bytes = 0;
  int64_t offsets = 0;
  while (batches.size() >= protocol::record_batch_header_bytes) {
    const protocol::RecordBatchHeader header = protocol::read_batch_header(batches);
    if (header.magic != 2 || header.length <= 0 || header.last_offset_delta < 0) break;
    if (!sample) sample = BatchSample{.timestamp_ms = header.max_timestamp_ms};
    bytes += static_cast<int64_t>(header.size_bytes());
    offsets += int64_t{header.last_offset_delta} + 1;
    sample->bytes_per_record = std::max<int64_t>(1, bytes / offsets);
    batches = batches.subspan(std::min(batches.size(), header.size_bytes()));
  }
  return sample;
}

protocol::FetchRequest sampling_request(const std::vector<LogPosition>& positions) {
  constexpr size_t max_partitions = 100;
  protocol::FetchRequest request;
  request.replica_id = -1;
  request.max_wait_ms = 0;
  request.max_bytes = 2 << 20;
  request.session_epoch = -1;
  for (size_t i = 0; i < std::min(positions.size(), max_partitions); ++i) {
    const auto& [partition, offset] = positions[i];
    if (request.topics.empty() || request.topics.back().topic != partition.topic)
      request.topics.emplace_back().topic = partition.topic;
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition = partition.partition;
    entry.fetch_offset = offset;
    entry.partition_max_bytes = 16 << 10;
  }
  return request;
}

task<void> sample_on_leader(CollectorContext& context, int32_t leader, std::vector<LogPosition> positions,
                            BatchSampling& sampling) {
  constexpr int16_t last_version_with_topic_names = 12;
  const auto broker = co_await context.cluster.broker(leader);
  if (!broker) co_return context.record_failure(leader, broker.error());
  while (!positions.empty() && sampling.remaining_bytes > 0 &&
         runtime::Shard::current().now_us() < sampling.deadline_us) {
    const auto response = co_await (*broker)->call<protocol::FetchResponse>(sampling_request(positions), 0,
                                                                            last_version_with_topic_names);
    if (!response) co_return context.record_failure(leader, response.error());
    sampling.remaining_bytes -= static_cast<int64_t>(response->frame.size());
    // Only the first partition is sure to get a batch that exceeds the limit (KIP-74). The others are retried.
    std::set<TopicPartition> done{positions.front().partition};
    for (const auto& topic : response->message.responses)
      for (const auto& data : topic.partitions) {
        const TopicPartition partition{topic.topic, data.partition_index};
        const auto sample = sample_of(data.records.bytes);
        if (sample) sampling.samples[partition] = *sample;
        if (sample || data.error_code != protocol::ErrorCode::none) done.insert(partition);
        if (data.error_code == protocol::ErrorCode::topic_authorization_failed)
          context.record_skipped(unreadable_topic_reason, "topic " + topic.topic);
      }
    std::erase_if(positions, [&done](const LogPosition& position) { return done.contains(position.partition); });
  }
  for (const LogPosition& position : positions)
    context.record_skipped("its tiered storage was not fully examined, to limit the load on the brokers",
                           "topic " + position.partition.topic);
}

}  // namespace

task<std::map<TopicPartition, BatchSample>> sample_batches(CollectorContext& context,
                                                           std::vector<LogPosition> positions) {
  BatchSampling sampling{.remaining_bytes = context.options.sample_max_bytes,
                         .deadline_us = runtime::Shard::current().now_us() + context.options.sample_max_ms * 1000};
  std::map<int32_t, std::vector<LogPosition>> by_leader;
  for (LogPosition& position : positions) {
    const auto& partitions = context.snapshot.topics.at(position.partition.topic).metadata.partitions;
    const int32_t leader = partitions[static_cast<size_t>(position.partition.partition)].leader_id;
    if (context.snapshot.is_running(leader)) by_leader[leader].push_back(std::move(position));
  }
  runtime::Scope scope;
  for (auto& [leader, of_leader] : by_leader)
    scope.spawn(sample_on_leader(context, leader, std::move(of_leader), sampling));
  co_await scope.join();
  co_return std::move(sampling.samples);
}

}  // namespace moldau::doctor
