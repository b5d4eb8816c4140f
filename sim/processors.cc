// Consume-transform-produce clients. They read the main topic, write one value to the derived topic for each value
// read, and commit their offsets in the same transaction. All processors in a group share a transactional id, so the
// most recently initialized processor fences the others.
#include "recorded_transactions.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using runtime::simulated::Random;

namespace {

// Processes the last poll's records in one transaction. Returns false if the producer must be replaced.
task<bool> process_polled(RecordedTransactions& transactions, Workload& workload, const Reader& reader,
                          Random& random) {
  const std::vector<ConsumedRecord> input_records = workload.history.operations[reader.last_poll_index].read;
  transactions.begin();
  bool is_ok = true;
  for (const ConsumedRecord& record : input_records) {
    if (!is_ok) break;
    const auto partition = static_cast<int32_t>(record.value % static_cast<Value>(workload.partitions));
    is_ok = co_await transactions.send({derived_topic_name, partition}, random.below(100), record.value);
  }
  if (is_ok) is_ok = co_await transactions.commit_position(reader);
  if (random.chance(0.02)) co_await runtime::sleep_ms(transactions.timeout_ms() * 2);
  const bool should_commit = is_ok && (workload.draining || random.chance(0.85));
  co_return co_await transactions.end(should_commit);
}

// Returns when the producer must be replaced, or the committed position cannot be read.
task<void> process_until_failure(Cluster& cluster, RecordedTransactions& transactions, Workload& workload,
                                 Reader& reader, Random& random) {
  std::set<int> partitions;
  for (int i = 0; i < workload.partitions; ++i) partitions.insert(i);
  std::optional<client::Fetcher> fetcher;
  bool is_committed = false;  // everything consumed so far has been committed
  while (!workload.stopping) {
    if (!is_committed && !co_await seek_to_committed(cluster, workload, reader, partitions)) co_return;
    // Count the fetched offsets as acknowledged commits: a commit may have taken effect even though its producer was
    // fenced before receiving the response.
    if (!is_committed)
      for (const auto& [partition, offset] : reader.positions) {
        int64_t& highest = workload.acknowledged_commits[{reader.group, partition_name(partition)}];
        highest = std::max(highest, offset);
      }
    if (!is_committed || !fetcher) fetcher.emplace(make_fetcher(cluster, workload, reader));
    is_committed = true;
    const std::map<int, int64_t> previous_positions = reader.positions;
    if (!co_await poll(*fetcher, workload, reader)) {
      fetcher.reset();
      co_await runtime::sleep_ms(100);
    }
    if (reader.positions == previous_positions) continue;
    if (!co_await process_polled(transactions, workload, reader, random)) co_return;
    is_committed = transactions.is_committed();
    co_await runtime::sleep_ms(random.between(0, 50));
  }
}

}  // namespace

task<void> process(runtime::Environment& environment, Workload& workload, std::string group, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  Reader reader{.group = group, .process = workload.next_process++, .positions = {}};
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    RecordedTransactions transactions(cluster, workload, group, random, group);
    if (co_await transactions.init()) co_await process_until_failure(cluster, transactions, workload, reader, random);
    co_await transactions.close();
    co_await cluster.close();
    const int max_backoff_ms = workload.draining ? 10'000 : 3000;
    if (!workload.stopping) co_await runtime::sleep_ms(random.between(50, max_backoff_ms));
  }
}

}  // namespace moldau::sim
