#include "client/batch_reader.h"

#include "protocol/legacy_batch.h"
#include "protocol/messages/fetch_request.h"

namespace moldau::client {

task<client_result<>> BatchReader::fetch() {
  constexpr int16_t last_version_with_topic_names = 12;
  constexpr int32_t max_bytes = 4 << 20;
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster_.topic(partition_.topic));
  const auto index = static_cast<size_t>(partition_.partition);
  if (index >= topic->partitions.size())
    co_return fail(server_error(protocol::ErrorCode::unknown_topic_or_partition, name_of(partition_)));
  MOLDAU_CO_TRY(const BrokerPtr leader, co_await cluster_.broker(topic->partitions[index].leader_id));
  protocol::FetchRequest request{.max_bytes = max_bytes};
  request.topics.push_back(
      {.topic = partition_.topic,
       .partitions = {{.partition = partition_.partition, .fetch_offset = offset_, .partition_max_bytes = max_bytes}}});
  cursor_ = protocol::BatchCursor({});
  MOLDAU_CO_TRY(response_,
                co_await leader->call<protocol::FetchResponse>(std::move(request), 0, last_version_with_topic_names));
  for (const auto& fetched : response_.message.responses)
    for (const auto& data : fetched.partitions) {
      if (data.error_code != protocol::ErrorCode::none)
        co_return fail(server_error(data.error_code, name_of(partition_)));
      cursor_ = protocol::BatchCursor(data.records.bytes);
    }
  co_return client_result<>{};
}

task<client_result<std::optional<BatchReader::Batch>>> BatchReader::next() {
  const int64_t deadline_us = cluster_.retry_deadline_us();
  for (bool has_fetched = false; offset_ < end_;) {
    const auto batch = cursor_.next();
    if (!batch)
      co_return fail(
          Error{.kind = Error::Kind::malformed,
                .message = fmt::format("{} at offset {}: {}", name_of(partition_), offset_, batch.error().message)});
    if (*batch) {
      const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
      if (header.next_offset().value() <= offset_) continue;
      offset_ = header.next_offset().value();
      if (header.base_offset.value() < end_) co_return Batch{header, (*batch)->bytes};
      break;
    }
    // A response is empty while the client exceeds its quota.
    if (std::exchange(has_fetched, true) && std::exchange(response_.message.throttle_time_ms, 0) == 0) {
      cluster_.invalidate_topic(partition_.topic);
      if (!co_await cluster_.back_off(deadline_us))
        co_return fail(Error{.kind = Error::Kind::timed_out,
                             .message = fmt::format("{} has no records at offset {}", name_of(partition_), offset_)});
    }
    if (auto fetched = co_await fetch(); !fetched && !should_retry(fetched.error()))
      co_return fail(std::move(fetched.error()));
  }
  co_return std::nullopt;
}

}  // namespace moldau::client
