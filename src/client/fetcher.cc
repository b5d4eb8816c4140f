#include "client/fetcher.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/messages/fetch_request.h"

namespace moldau::client {

namespace {

constexpr int32_t no_session_epoch = -1;

protocol::FetchRequest request_for(const FetchOptions& options, int32_t max_wait_ms) {
  protocol::FetchRequest request;
  request.replica_id = -1;
  request.max_wait_ms = max_wait_ms;
  request.min_bytes = options.min_bytes;
  request.max_bytes = options.max_bytes;
  request.isolation_level = static_cast<int8_t>(options.isolation);
  request.session_id = 0;
  request.session_epoch = no_session_epoch;
  return request;
}

}  // namespace

task<client_result<std::vector<FetchedPartition>>> Fetcher::poll(int32_t max_wait_ms) {
  if (!buffered_.empty()) co_await runtime::yield();  // this poll may not otherwise yield to other tasks
  std::erase_if(buffered_, [this](const CompletedFetch& entry) {
    const auto position = positions_.find(entry.decoder.partition());
    return position == positions_.end() || position->second != entry.decoder.next_offset();
  });
  remaining_bytes_ = options_.poll_max_bytes;
  std::vector<FetchedPartition> fetched;
  if (buffered_.empty()) {
    MOLDAU_CO_TRY(fetched, co_await fetch(max_wait_ms));
  } else {
    decode(fetched);
  }
  for (const FetchedPartition& entry : fetched) {
    if (const auto position = positions_.find(entry.partition); position != positions_.end())
      position->second = entry.next_offset;
  }
  co_return fetched;
}

void Fetcher::decode(std::vector<FetchedPartition>& results) {
  while (!buffered_.empty() && remaining_bytes_ > 0) {
    CompletedFetch& first = buffered_.front();
    results.push_back(first.decoder.decode(remaining_bytes_));
    results.back().broker_id = first.broker_id;
    if (first.decoder.is_done()) buffered_.pop_front();
  }
}

task<client_result<std::vector<FetchedPartition>>> Fetcher::fetch(int32_t max_wait_ms) {
  std::vector<TopicPartition> order;
  for (const auto& [partition, offset] : positions_) order.push_back(partition);
  if (!order.empty()) std::ranges::rotate(order, order.begin() + static_cast<ptrdiff_t>(rotation_++ % order.size()));

  std::vector<FetchedPartition> fetched;
  std::map<int32_t, std::vector<TopicPartition>> by_leader;
  // Look up each topic only once: a topic with a leaderless partition is not cached, so each lookup sends a request.
  std::map<std::string, client_result<TopicPtr>> topics;
  for (const TopicPartition& partition : order) {
    auto lookup = topics.find(partition.topic);
    if (lookup == topics.end())
      lookup = topics.emplace(partition.topic, co_await cluster_.topic(partition.topic)).first;
    const client_result<TopicPtr>& found = lookup->second;
    if (!found && found.error().kind == Error::Kind::cannot_connect) co_return fail(Error(found.error()));
    if (!found) {
      fetched.push_back({.partition = partition, .next_offset = positions_[partition], .error = found.error()});
      continue;
    }
    const TopicMetadata& topic = **found;
    const bool exists = partition.partition >= 0 && std::cmp_less(partition.partition, topic.partitions.size());
    const int32_t leader = exists ? topic.partitions[static_cast<size_t>(partition.partition)].leader_id : -1;
    if (leader < 0) {
      cluster_.invalidate_topic(partition.topic);
      fetched.push_back({.partition = partition,
                         .next_offset = positions_[partition],
                         .error = server_error(exists ? protocol::ErrorCode::leader_not_available
                                                      : protocol::ErrorCode::unknown_topic_or_partition,
                                               fmt::format("{}-{}", partition.topic, partition.partition))});
      continue;
    }
    by_leader[leader].push_back(partition);
  }
  if (by_leader.empty() && !order.empty()) co_await runtime::sleep_ms(cluster_.options().retry_backoff_ms);
  runtime::Scope requests;
  std::vector<int32_t> leaders;
  for (const auto& [leader, partitions] : by_leader) leaders.push_back(leader);
  // A low-memory poll may end before every leader has been queried, so rotate the leaders to avoid starving any of
  // them.
  if (options_.low_memory && !leaders.empty())
    std::ranges::rotate(leaders, leaders.begin() + static_cast<ptrdiff_t>(rotation_ % leaders.size()));
  for (const int32_t leader : leaders) {
    requests.spawn(fetch_from(leader, std::move(by_leader[leader]), topics, max_wait_ms, fetched));
    if (!options_.low_memory) continue;
    co_await requests.join();
    if (remaining_bytes_ == 0) break;
  }
  co_await requests.join();
  const bool is_unreachable = !fetched.empty() && std::ranges::all_of(fetched, [](const FetchedPartition& entry) {
    return entry.error && entry.error->kind == Error::Kind::cannot_connect;
  });
  if (is_unreachable) co_return fail(std::move(*fetched.front().error));
  co_return fetched;
}

task<void> Fetcher::fetch_from(int32_t leader, std::vector<TopicPartition> partitions,
                               const std::map<std::string, client_result<TopicPtr>>& topics, int32_t max_wait_ms,
                               std::vector<FetchedPartition>& results) {
  const auto fail_all = [&](const Error& error) {
    for (const TopicPartition& partition : partitions) {
      cluster_.invalidate_topic(partition.topic);
      results.push_back({.partition = partition, .next_offset = positions_[partition], .error = error});
    }
  };
  auto broker = co_await cluster_.broker(leader);
  if (!broker) co_return fail_all(broker.error());

  protocol::FetchRequest request = request_for(options_, max_wait_ms);
  std::map<Uuid, std::string> topic_names;
  bool has_topic_ids = true;
  for (const TopicPartition& partition : partitions) {
    const TopicMetadata& topic = **topics.at(partition.topic);
    has_topic_ids = has_topic_ids && !topic.id.is_zero();
    topic_names[topic.id] = topic.name;
    if (request.topics.empty() || request.topics.back().topic != topic.name) {
      auto& request_entry = request.topics.emplace_back();
      request_entry.topic = topic.name;
      request_entry.topic_id = topic.id;
    }
    auto& request_entry = request.topics.back().partitions.emplace_back();
    request_entry.partition = partition.partition;
    request_entry.current_leader_epoch = topic.partitions[static_cast<size_t>(partition.partition)].leader_epoch;
    request_entry.fetch_offset = positions_[partition];
    request_entry.partition_max_bytes = options_.partition_max_bytes;
  }
  const int16_t max_version = has_topic_ids ? int16_t{INT16_MAX} : int16_t{12};  // version 13 uses topic ids
  auto response = co_await (*broker)->call<protocol::FetchResponse>(std::move(request), max_wait_ms, max_version);
  if (!response) co_return fail_all(response.error());
  if (response->message.error_code != protocol::ErrorCode::none)
    co_return fail_all(
        server_error(response->message.error_code, fmt::format("cannot fetch from {}", (*broker)->address())));
  const auto frame = std::make_shared<const Bytes>(std::move(response->frame));  // keeps the views valid
  for (const auto& topic : response->message.responses) {
    const std::string name = response->version >= 13 ? topic_names[topic.topic_id] : topic.topic;
    for (const auto& data : topic.partitions) {
      const TopicPartition partition{name, data.partition_index};
      const auto position = positions_.find(partition);
      if (position == positions_.end()) continue;
      if (data.error_code == protocol::ErrorCode::none) {
        buffered_.push_back({frame, PartitionDecoder(data, partition, position->second, options_), leader});
        decode(results);
        continue;
      }
      if (needs_metadata_refresh(data.error_code)) cluster_.invalidate_topic(partition.topic);
      results.push_back({.partition = partition,
                         .next_offset = position->second,
                         .high_watermark = data.high_watermark,
                         .last_stable_offset = data.last_stable_offset,
                         .log_start_offset = data.log_start_offset,
                         .broker_id = leader,
                         .error = server_error(data.error_code, fmt::format("{}-{} at offset {}", partition.topic,
                                                                            partition.partition, position->second))});
    }
  }
}

}  // namespace moldau::client
