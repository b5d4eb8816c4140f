// A consumer that checks its fetch session (KIP-227) against sessionless fetches, which return every partition. Each
// audited incremental fetch is sent between two sessionless fetches. If both of those see a change that the incremental
// fetch omits, the broker has missed a wakeup.
#include "client/session_reader_for_test.h"
#include "workload.h"

namespace moldau::sim {

using client::SessionReader;
using protocol::ErrorCode;
using runtime::task;

constexpr int64_t download_timeout_ms = 30'000;

// Returns false if the session is lost.
static task<bool> audit_fetch(SessionReader& reader, Workload& workload) {
  const std::vector<SessionReader::Position> previous_positions = reader.positions;
  SessionReader before = reader.sessionless();
  SessionReader after = reader.sessionless();
  if (!co_await before.fetch(0)) co_return false;
  if (!co_await reader.fetch(0)) co_return false;
  if (!co_await after.fetch(0)) co_return false;
  for (size_t i = 0; i < previous_positions.size(); ++i) {
    const SessionReader::Position& actual = before.positions[i];
    if (actual.error != ErrorCode::none || previous_positions[i].error != ErrorCode::none) continue;
    if (actual != after.positions[i] || actual == previous_positions[i]) continue;
    // Remote records are left out until they are downloaded, even if they were in the cache a moment ago.
    const bool may_await_download = workload.tiering && actual.high_watermark == previous_positions[i].high_watermark &&
                                    actual.log_start_offset == previous_positions[i].log_start_offset;
    const int64_t deadline_ms = runtime::Shard::current().now_ms() + (may_await_download ? download_timeout_ms : 0);
    while (reader.positions[i] == previous_positions[i] && runtime::Shard::current().now_ms() < deadline_ms)
      if (!co_await reader.fetch(100)) co_return false;
    if (reader.positions[i] == previous_positions[i])
      workload.violations.push_back(fmt::format(
          "a fetch session stalls at offset {} of partition {} with log [{}, {}), although the log is [{}, {})",
          previous_positions[i].offset, i, previous_positions[i].log_start_offset, previous_positions[i].high_watermark,
          actual.log_start_offset, actual.high_watermark));
  }
  co_return true;
}

static task<void> audit_session(client::Cluster& cluster, Workload& workload, runtime::simulated::Random& random) {
  const auto topic = co_await cluster.topic(topic_name);
  const auto broker = co_await cluster.broker(static_cast<int32_t>(1 + random.below(workload.brokers.size())));
  if (!topic || !broker) co_return;
  SessionReader reader(*broker, **topic);
  reader.request.isolation_level = static_cast<int8_t>(workload.isolation);
  while (!workload.stopping) {
    const auto is_ok = random.chance(0.3) ? co_await audit_fetch(reader, workload) : co_await reader.fetch(300);
    if (!is_ok) break;
    for (int i = 0; SessionReader::Position& position : reader.positions) {
      std::vector<client::OffsetQuery> start{{.partition = topic_partition(i++), .timestamp = client::earliest_offset}};
      if (position.error != ErrorCode::offset_out_of_range) continue;
      const auto found = co_await client::find_offsets(cluster, std::move(start));
      if (found && !found->front().error) position.offset = found->front().offset;
    }
    if (random.chance(0.3)) co_await runtime::sleep_ms(random.between(1, 300));
  }
}

task<void> audit_sessions(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  runtime::simulated::Random random(seed);
  while (!workload.stopping) {
    client::Cluster cluster(environment, cluster_options(workload));
    co_await audit_session(cluster, workload, random);
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
