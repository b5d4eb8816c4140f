#include "cli/topic/key_order.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numeric>

#include "client/admin/configs.h"
#include "client/fetcher.h"

namespace moldau::cli {

using client::client_result;
using client::task;

namespace {

constexpr size_t max_sampled_partitions = 32;
constexpr int64_t sampled_offsets = 100;
constexpr int max_sample_polls = 64;

task<client_result<bool>> has_keyed_records(client::Cluster& cluster, const client::TopicMetadata& topic) {
  std::vector<client::OffsetQuery> queries;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    if (topic.partitions[i].leader_id < 0) continue;
    queries.push_back({{topic.name, static_cast<int32_t>(i)}, client::earliest_offset});
    queries.push_back({{topic.name, static_cast<int32_t>(i)}, client::latest_offset});
  }
  bool is_complete = queries.size() == 2 * topic.partitions.size();
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries)));
  client::Fetcher fetcher(cluster, client::for_preview({.partition_max_bytes = 64 << 10}, 1));
  std::map<client::TopicPartition, int64_t> ends;
  for (size_t i = 0; i < found.size() && ends.size() < max_sampled_partitions; i += 2) {
    if (found[i].error || found[i + 1].error) is_complete = false;
    if (found[i].error || found[i].offset >= found[i + 1].offset) continue;
    ends[found[i].partition] = found[i + 1].offset;
    fetcher.assign(found[i].partition, std::max(found[i].offset, found[i + 1].offset - sampled_offsets));
  }
  for (int polls = 0; polls < max_sample_polls && !fetcher.positions().empty(); ++polls) {
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher.poll(100));
    for (const client::FetchedPartition& entry : fetched) {
      if (std::ranges::any_of(entry.records, [](const auto& record) { return record.key.has_value(); })) co_return true;
      if (entry.error) is_complete = false;
      if (entry.error || entry.next_offset >= ends[entry.partition]) fetcher.unassign(entry.partition);
    }
  }
  if (!is_complete) co_return fail(client::Error{.message = "some partitions cannot be read"});
  co_return false;
}

task<bool> is_compacted_topic(client::Cluster& cluster, std::string topic) {
  const auto configs = co_await client::topic_configs(cluster, std::move(topic));
  co_return configs&& std::ranges::any_of(*configs, [](const client::ConfigEntry& entry) {
    return entry.name == "cleanup.policy" && entry.value.value_or("").contains("compact");
  });
}

}  // namespace

task<std::string> key_order_warning(client::Cluster& cluster, client::TopicPtr topic, int32_t new_count) {
  const bool is_compacted = co_await is_compacted_topic(cluster, topic->name);
  client_result<bool> has_keys = true;
  if (!is_compacted) has_keys = co_await has_keyed_records(cluster, *topic);
  if (has_keys && !*has_keys) co_return "";
  // Partitioners take the key's hash modulo the count. Both remainders agree for gcd / new_count of all hashes.
  const auto old_count = static_cast<int32_t>(topic->partitions.size());
  const double moved = 1 - static_cast<double>(std::gcd(old_count, new_count)) / new_count;
  co_return fmt::format(
      "topic {} {} keyed records. With {} partitions instead of {}, about {}% of the keys go to another partition. "
      "Existing records do not move, so consumers can see a key's new records before its old ones.{} To keep the "
      "order, "
      "stop the producers and let the consumers catch up first. Partitions cannot be removed again.",
      topic->name, has_keys ? "has" : "cannot be read, and may have", new_count, old_count, std::lround(moved * 100),
      is_compacted ? " Compaction never removes a moved key's old value, not even after a tombstone." : "");
}

}  // namespace moldau::cli
