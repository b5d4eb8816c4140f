// Transactional producers whose transactions each write to several partitions. Several writers share a transactional
// id, so a starting writer fences the others in the middle of their transactions.
#include "client/admin/transactions.h"
#include "recorded_transactions.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using runtime::simulated::Random;

namespace {

// Runs one transaction. Returns false if the writer must be reinitialized.
task<bool> write_transaction(RecordedTransactions& transactions, Workload& workload, Random& random) {
  transactions.begin();
  bool is_ok = true;
  const auto count = random.between(0, 8);
  for (int64_t i = 0; i < count && is_ok; ++i) {
    const auto partition = static_cast<int>(random.below(static_cast<uint64_t>(workload.partitions)));
    is_ok = co_await transactions.send(topic_partition(partition), random.below(200));
    if (random.chance(0.2)) co_await runtime::sleep_ms(random.between(0, 50));
  }
  if (random.chance(0.03)) co_await runtime::sleep_ms(transactions.timeout_ms() * 2);
  const bool should_commit = is_ok && random.chance(0.8);
  co_return co_await transactions.end(should_commit);
}

}  // namespace

task<void> write_transactions(runtime::Environment& environment, Workload& workload, std::string transactional_id,
                              uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  while (!workload.producers_stopping) {
    Cluster cluster(environment, cluster_options(workload));
    RecordedTransactions transactions(cluster, workload, transactional_id, random);
    bool is_ok = co_await transactions.init();
    while (is_ok && !workload.producers_stopping) {
      is_ok = co_await write_transaction(transactions, workload, random);
      co_await runtime::sleep_ms(random.between(0, 100));
    }
    co_await transactions.close();
    co_await cluster.close();
    if (!workload.producers_stopping) co_await runtime::sleep_ms(random.between(50, 2000));
  }
}

static task<std::string> find_open_transaction(Cluster& cluster) {
  const auto listed = co_await client::list_transactions(cluster);
  if (!listed) co_return listed.error().message;
  for (const client::TransactionListing& transaction : *listed)
    if (transaction.state == "Ongoing" || transaction.state.starts_with("Prepare"))
      co_return fmt::format("transactional id {} is in state {}", transaction.id, transaction.state);
  const auto open = co_await client::list_open_transactions(cluster);
  if (!open) co_return open.error().message;
  if (open->empty()) co_return "";
  co_return fmt::format("producer {} with epoch {} has an open transaction in {} starting at offset {}",
                        open->front().producer_id, open->front().producer_epoch,
                        partition_name(open->front().partition), open->front().start_offset);
}

task<void> await_transactions(runtime::Environment& environment, const Workload& workload, std::string& problem) {
  while (!problem.empty()) {
    Cluster cluster(environment, cluster_options(workload));
    std::string current_problem = co_await find_open_transaction(cluster);
    co_await cluster.close();
    if (!current_problem.empty()) co_await runtime::sleep_ms(200);
    problem = std::move(current_problem);  // assign last: the scenario resumes as soon as this is empty
  }
}

}  // namespace moldau::sim
