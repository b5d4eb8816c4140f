// Records in a schedule topic: each must reach the target topic exactly once, in due-time order, and never early.
#include "client/fetcher.h"
#include "client/offsets.h"
#include "client/producer.h"
#include "values.h"
#include "workload.h"

namespace moldau::sim {

using client::Cluster;
using runtime::Environment;
using runtime::task;
using runtime::simulated::Random;

namespace {

constexpr int64_t max_delay_ms = 3'000;

client::TopicPartition target_partition() { return {target_topic_name, 0}; }

// Produces until the workload stops or the outcome of a record is unknown.
task<void> write_session(Cluster& cluster, Workload& workload, Random& random) {
  client::Producer producer(
      cluster, {.linger_ms = random.between(0, 20), .delivery_timeout_ms = 20'000, .allow_auto_create = false});
  bool has_failed = false;
  while (!workload.producers_stopping && !has_failed) {
    const Value value = workload.next_value++;
    const int64_t now_ms = cluster.environment().wall_clock_ms();
    DelayedRecord& record = workload.delayed_records[value];
    record.due_ms = now_ms + (random.chance(0.2) ? 0 : random.between(0, max_delay_ms));
    const auto on_delivery = [&cluster, &record,
                              &has_failed](const client::client_result<client::RecordMetadata>& delivery) {
      if (delivery) record.acknowledged_ms = cluster.environment().wall_clock_ms();
      has_failed = has_failed || !delivery;
    };
    const auto queued =
        co_await producer.send({.topic = delayed_topic_name,
                                .partition = 0,
                                .key = {},
                                .value = bytes_of(value, random.below(200)),
                                .headers = {{"moldau.deliver.at", to_bytes(std::to_string(record.due_ms))}},
                                .timestamp_ms = now_ms},
                               on_delivery);
    has_failed = has_failed || !queued;
    if (random.chance(0.5)) co_await runtime::sleep_ms(random.between(0, 200));
  }
  co_await producer.close();
}

int64_t source_offset(const client::FetchedRecord& fetched) {
  for (const auto& [key, value] : fetched.headers)
    if (key == "moldau.delayed.offset") return std::stoll(std::string(as_text(*value)));
  return -1;
}

void check_delivery(const client::FetchedRecord& fetched, int64_t now_ms, Workload& workload) {
  const Value value = value_of(fetched.value);
  const auto found = workload.delayed_records.find(value);
  if (found == workload.delayed_records.end()) {
    workload.violations.push_back(fmt::format("delayed record {} was never produced", value));
    return;
  }
  DelayedRecord& record = found->second;
  now_ms = std::min(now_ms, fetched.timestamp_ms);
  if (now_ms < record.due_ms)
    workload.violations.push_back(
        fmt::format("delayed record {} was delivered {} ms early", value, record.due_ms - now_ms));
  const int64_t offset = source_offset(fetched);
  const bool is_first = record.delivered_offsets.empty();
  if (is_first) record.first_delivery_ms = now_ms;
  // A producer's retry can arrive after the record was delivered and deleted. As in Kafka, a replica that was rebuilt
  // since then has no producer state, and appends the record again.
  const bool may_be_late_retry =
      workload.brokers.size() > 1 && record.acknowledged_ms.value_or(INT64_MAX) > record.first_delivery_ms;
  if (!record.delivered_offsets.insert(offset).second || (!is_first && !may_be_late_retry))
    workload.violations.push_back(
        fmt::format("delayed record {} was delivered again, at offset {}", value, fetched.offset));
  // A record with a later due time may overtake this record only if it fell due before this record was committed.
  const auto entry = workload.deliveries.emplace(record.due_ms, offset).first;
  for (const auto& [due_ms, other_offset] : std::ranges::subrange(std::next(entry), workload.deliveries.end()))
    if (other_offset > offset || due_ms > record.acknowledged_ms.value_or(INT64_MAX))
      return workload.violations.push_back(fmt::format(
          "the delayed record at offset {} was delivered after the one at offset {}, which was due {} ms later", offset,
          other_offset, due_ms - record.due_ms));
}

}  // namespace

task<void> write_delayed(Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  while (!workload.producers_stopping) {
    Cluster cluster(environment, cluster_options(workload));
    co_await write_session(cluster, workload, random);
    co_await cluster.close();
    co_await runtime::sleep_ms(50);
  }
}

task<void> read_delayed(Environment& environment, Workload& workload) {
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    client::Fetcher fetcher(cluster, {.isolation = workload.isolation});
    fetcher.assign(target_partition(), workload.next_delayed_offset);
    while (!workload.stopping) {
      const auto fetched = co_await fetcher.poll(500);
      if (!fetched) break;
      for (const client::FetchedPartition& partition : *fetched) {
        for (const client::FetchedRecord& record : partition.records)
          check_delivery(record, environment.wall_clock_ms(), workload);
        workload.next_delayed_offset = std::max(workload.next_delayed_offset, partition.next_offset);
        if (partition.error) check_client_error(workload, "the delayed-record consumer", *partition.error);
      }
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

std::string find_undelivered(const Workload& workload) {
  for (const auto& [value, record] : workload.delayed_records)
    if (record.acknowledged_ms && record.delivered_offsets.empty())
      return fmt::format("delayed record {} was not delivered", value);
  return "";
}

}  // namespace moldau::sim
