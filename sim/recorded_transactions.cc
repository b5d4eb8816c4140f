#include "recorded_transactions.h"

#include "values.h"

namespace moldau::sim {

using runtime::Shard;
using runtime::task;
using runtime::simulated::Random;

static client::TransactionOptions transaction_options(std::string transactional_id, int64_t timeout_ms,
                                                      Random& random) {
  client::TransactionOptions options{.transactional_id = std::move(transactional_id),
                                     .timeout_ms = static_cast<int32_t>(timeout_ms)};
  if (random.chance(0.4)) options.max_transaction_version = 0;
  options.producer_options.linger_ms = random.between(0, 20);
  options.producer_options.delivery_timeout_ms = 10'000;
  options.producer_options.allow_auto_create = false;
  return options;
}

RecordedTransactions::RecordedTransactions(client::Cluster& cluster, Workload& workload, std::string transactional_id,
                                           Random& random, std::string group)
    : cluster_(cluster),
      workload_(workload),
      group_(std::move(group)),
      process_(workload.next_process++),
      timeout_ms_(random.between(500, 5000)),
      producer_(cluster, transaction_options(std::move(transactional_id), timeout_ms_, random)) {}

void RecordedTransactions::check_error(const client::Error& error) {
  trace(protocol::error_name(error.code));
  // Fencing is expected: another client has taken over the transactional id, or the transaction timed out.
  if (error.code == protocol::ErrorCode::invalid_producer_epoch) return;
  if (is_from_lost_producer_state(workload_, error, process_, boots_at_begin_)) return;
  sim::check_client_error(workload_, "a transaction", error);
}

void RecordedTransactions::trace(std::string_view event) {
  workload_.world.trace(event, fmt::format("process {}", process_),
                        static_cast<uint64_t>(producer_.producer_id().value()),
                        static_cast<uint64_t>(producer_.producer_epoch().value()));
}

task<bool> RecordedTransactions::init() {
  const auto ready = co_await producer_.init();
  if (!ready) check_error(ready.error());
  trace(ready ? "init" : "init failed");
  co_return ready.has_value();
}

void RecordedTransactions::begin() {
  producer_.begin();
  boots_at_begin_ = workload_.total_boot_count();
  commits_.reset();
  operation_index_ = workload_.history.operations.size();
  workload_.history.operations.push_back({.process = process_,
                                          .invoked_us = Shard::current().now_us(),
                                          .completed_us = INT64_MAX,
                                          .outcome = Outcome::fail,
                                          .sent = {},
                                          .read = {},
                                          .repositioned = {},
                                          .group = group_});
}

task<bool> RecordedTransactions::send(client::TopicPartition partition, size_t size_bytes,
                                      std::optional<Value> source) {
  const Value value = workload_.next_value++;
  const int64_t timestamp_ms = cluster_.environment().wall_clock_ms();
  const size_t sent_index = operation().sent.size();
  operation().sent.push_back({partition_name(partition), value, {}, timestamp_ms, source});
  const auto on_delivery = [&workload = workload_, operation_index = operation_index_,
                            sent_index](const client::client_result<client::RecordMetadata>& delivery) {
    if (delivery && delivery->offset >= 0)
      workload.history.operations[operation_index].sent[sent_index].offset = delivery->offset;
  };
  trace("send");
  const auto queued = co_await producer_.send({.topic = partition.topic,
                                               .partition = partition.partition,
                                               .key = {},
                                               .value = bytes_of(value, size_bytes),
                                               .headers = {},
                                               .timestamp_ms = timestamp_ms},
                                              on_delivery);
  if (!queued) check_error(queued.error());
  co_return queued.has_value();
}

task<bool> RecordedTransactions::commit_position(const Reader& reader, client::CommittingMember member) {
  commits_ = record_commits(workload_, reader, member.generation, Outcome::fail);
  const auto committed = co_await producer_.commit_offsets(group_, commits_->offsets, std::move(member));
  if (!committed) check_error(committed.error());
  co_return committed.has_value();
}

void RecordedTransactions::set_outcome(Outcome outcome) {
  trace(outcome == Outcome::ok ? "committed" : outcome == Outcome::fail ? "aborted" : "commit");
  operation().completed_us = Shard::current().now_us();
  operation().outcome = outcome;
  if (commits_) record_outcome(workload_, *commits_, outcome);
}

task<bool> RecordedTransactions::end(bool should_commit) {
  const auto flushed = should_commit ? co_await producer_.flush() : client::client_result<>{};
  if (!flushed) check_error(flushed.error());
  if (should_commit && flushed) {
    set_outcome(Outcome::info);
    const auto committed = co_await producer_.commit();
    set_outcome(committed ? Outcome::ok : Outcome::info);
    if (!committed) check_error(committed.error());
    co_return committed.has_value();
  }
  const auto aborted = co_await producer_.abort();
  set_outcome(Outcome::fail);
  if (!aborted) check_error(aborted.error());
  co_return aborted.has_value();
}

}  // namespace moldau::sim
