// moldau_coordinator_load runs many transactional producers or consumer group members (KIP-848) in one process. Prints
// one line of JSON at the end.
//
//   transactions   each producer runs transactions back to back, or at a total of --rate per second
//                  --producers 1 --partitions 8 --records 100 --size 100 --seconds 5 --rate 0
//   group          members join, stabilize and heartbeat; then one leaves, and the group rebalances
//                  --members 1000 --partitions 3000 --seconds 10
//
// Both subcommands accept --server 127.0.0.1:9092 and --topic; the topic must exist. Each transaction writes to all
// partitions. Commit latency is the EndTxn round trip. Producers use transaction.version 2 (KIP-890): leaders add
// partitions to the transaction implicitly, and reject a new transaction until the markers of the previous transaction
// are written.
#include <fmt/format.h>

#include <deque>
#include <set>
#include <utility>

#include "protocol/batch_builder.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "runtime/real/environment.h"
#include "runtime/scope.h"
#include "session.h"

namespace moldau::bench {
namespace {

using protocol::ErrorCode;
using runtime::Shard;

struct Run {
  runtime::Environment& environment;
  const Settings& settings;
  std::string server = settings.text("server", "127.0.0.1:9092");
  std::string topic = settings.text("topic", "bench");
  int64_t partitions = settings.number("partitions", 8);
  int64_t seconds = settings.number("seconds", 5);
  int64_t started_us = 0;
  int64_t end_us = 0;

  void start() {
    started_us = Shard::current().now_us();
    end_us = started_us + seconds * 1'000'000;
  }
};

// --- transactions ---

struct CommitStats {
  int64_t count = 0;
  int64_t retries = 0;  // requests retried because the previous transaction was still completing
  std::vector<int64_t> latencies_us;
};

class TransactionalProducer {
 public:
  TransactionalProducer(Run& run, int64_t number, Session session)
      : run_(run), id_(fmt::format("{}-{}", run.topic, number)), session_(std::move(session)) {}

  task<void> init() {
    co_await find_coordinator(session_, id_, 1);
    protocol::InitProducerIdRequest request;
    request.transactional_id = id_;
    request.transaction_timeout_ms = 60'000;
    while (true) {
      const auto response = co_await session_.call<protocol::InitProducerIdResponse>(request, 5);
      producer_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
      if (response.error_code == ErrorCode::none) co_return;
      co_await sleep_until(Shard::current().now_us() + 50'000);  // __transaction_state is being created
    }
  }
  task<void> write(CommitStats& commits) {
    const protocol::ProduceRequest request = make_request();
    while (true) {
      const auto response = co_await session_.call<protocol::ProduceResponse>(request, transaction_v2_produce_version);
      const ErrorCode error = first_error(response);
      if (error == ErrorCode::none) break;
      if (error != ErrorCode::concurrent_transactions && error != ErrorCode::not_enough_replicas)
        check_ok(error, "Produce");
      ++commits.retries;
      co_await sleep_until(Shard::current().now_us() + 1'000);
    }
  }
  task<void> commit(CommitStats& commits) {
    protocol::EndTxnRequest request;
    request.transactional_id = id_;
    request.producer_id = producer_.first.value();
    request.producer_epoch = producer_.second.value();
    request.committed = true;
    const int64_t start_us = precise_now_us();
    while (true) {
      const auto response = co_await session_.call<protocol::EndTxnResponse>(request, 5);
      if (response.error_code == ErrorCode::concurrent_transactions) {
        ++commits.retries;
        co_await sleep_until(Shard::current().now_us() + 1'000);
        continue;
      }
      check_ok(response.error_code, "EndTxn");
      producer_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
      break;
    }
    commits.latencies_us.push_back(precise_now_us() - start_us);
    ++commits.count;
    sequence_ = 0;
  }

 private:
  static constexpr int16_t transaction_v2_produce_version = 12;  // first version that adds partitions implicitly

  static ErrorCode first_error(const protocol::ProduceResponse& response) {
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partition_responses)
        if (partition.error_code != ErrorCode::none) return partition.error_code;
    return ErrorCode::none;
  }
  protocol::ProduceRequest make_request() {
    const int64_t records = run_.settings.number("records", 100);
    const Bytes value(static_cast<size_t>(run_.settings.number("size", 100)));
    protocol::ProduceRequest request;
    request.transactional_id = id_;
    request.acks = -1;
    request.timeout_ms = 30'000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = run_.topic;
    for (int64_t i = 0; i < run_.partitions; ++i) {
      protocol::BatchBuilder builder({.producer_id = producer_.first,
                                      .producer_epoch = producer_.second,
                                      .base_sequence = sequence_,
                                      .is_transactional = true});
      const int64_t record_count = records / run_.partitions + (i < records % run_.partitions ? 1 : 0);
      for (int64_t n = 0; n < record_count; ++n)
        builder.append(run_.environment.wall_clock_ms(), std::nullopt, ByteView(value));
      auto& partition = topic.partition_data.emplace_back();
      partition.index = static_cast<int32_t>(i);
      batches_.push_back(builder.finish());
      partition.records = protocol::Records(batches_.back());
    }
    while (std::cmp_greater(batches_.size(), 2 * run_.partitions)) batches_.pop_front();
    return request;
  }

  Run& run_;
  std::string id_;
  Session session_;
  std::pair<ProducerId, ProducerEpoch> producer_;
  int32_t sequence_ = 0;       // restarts at 0 because each transaction bumps the epoch
  std::deque<Bytes> batches_;  // owns the batch data that requests point to
};

task<void> write_transactions(Run& run, int64_t number, CommitStats& commits) {
  const int64_t producers = run.settings.number("producers", 1);
  const int64_t rate = run.settings.number("rate", 0);
  TransactionalProducer producer(run, number, Session(co_await connect(run.environment, run.server)));
  co_await producer.init();
  const int64_t interval_us = rate > 0 ? producers * 1'000'000 / rate : 0;
  int64_t next_send_us = run.started_us + interval_us * number / producers;
  while (Shard::current().now_us() < run.end_us) {
    if (rate > 0) co_await sleep_until(next_send_us);
    next_send_us += interval_us;
    co_await producer.write(commits);
    co_await producer.commit(commits);
  }
}

task<void> run_transactions(Run& run) {
  CommitStats commits;
  runtime::Scope scope;
  run.start();
  for (int64_t i = 0; i < run.settings.number("producers", 1); ++i) scope.spawn(write_transactions(run, i, commits));
  co_await scope.join();
  const double elapsed_s = static_cast<double>(Shard::current().now_us() - run.started_us) / 1e6;
  fmt::print("{{\"seconds\": {:.3f}, \"transactions\": {}, \"retries\": {}, \"p50_us\": {}, \"p99_us\": {}}}\n",
             elapsed_s, commits.count, commits.retries, percentile(commits.latencies_us, 0.5),
             percentile(commits.latencies_us, 0.99));
}

// --- consumer group ---

struct GroupAssignments {
  std::map<std::string, std::set<std::pair<Uuid, int32_t>>> owned;  // assigned partitions by member id
  size_t partitions = 0;                                            // total owned partitions
  int64_t heartbeats = 0;
  int64_t revocations = 0;  // assignments that revoked at least one partition
  bool is_done = false;

  void set_assignment(const std::string& member, std::set<std::pair<Uuid, int32_t>> assignment) {
    auto& previous_assignment = owned[member];
    partitions += assignment.size();
    partitions -= previous_assignment.size();
    previous_assignment = std::move(assignment);
  }
};

task<void> run_member(Run& run, int64_t number, GroupAssignments& members, const bool& should_leave) {
  Session session(co_await connect(run.environment, run.server));
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = run.topic + "-group";
  co_await find_coordinator(session, request.group_id, 0);
  bool is_first = true;
  request.member_id = fmt::format("member-{:06}", number);
  request.rebalance_timeout_ms = 300'000;
  request.subscribed_topic_names = {run.topic};
  request.topic_partitions.emplace();
  while (!members.is_done) {
    if (should_leave) {
      request.member_epoch = -1;
      co_await session.call<protocol::ConsumerGroupHeartbeatResponse>(request, 1);
      members.set_assignment(request.member_id, {});
      co_return;
    }
    const auto response = co_await session.call<protocol::ConsumerGroupHeartbeatResponse>(request, 1);
    ++members.heartbeats;
    if (response.error_code == ErrorCode::coordinator_not_available ||
        response.error_code == ErrorCode::not_coordinator ||
        response.error_code == ErrorCode::coordinator_load_in_progress) {
      co_await sleep_until(Shard::current().now_us() + 200'000);
      continue;
    }
    check_ok(response.error_code, "ConsumerGroupHeartbeat");
    request.member_epoch = response.member_epoch;
    request.rebalance_timeout_ms = -1;
    request.subscribed_topic_names.reset();
    request.topic_partitions.reset();
    if (response.assignment) {
      std::set<std::pair<Uuid, int32_t>> assigned;
      for (const auto& topic : response.assignment->topic_partitions)
        for (const int32_t partition : topic.partitions) assigned.emplace(topic.topic_id, partition);
      const auto& previous_assignment = members.owned[request.member_id];
      const bool has_revocation = !std::ranges::includes(assigned, previous_assignment);
      if (has_revocation) ++members.revocations;
      members.set_assignment(request.member_id, std::move(assigned));
      // Like the Java client, acknowledge the new assignment immediately.
      request.topic_partitions.emplace();
      for (const auto& [topic_id, partition] : members.owned[request.member_id]) {
        auto& owned = *request.topic_partitions;
        if (owned.empty() || owned.back().topic_id != topic_id) owned.emplace_back().topic_id = topic_id;
        owned.back().partitions.push_back(partition);
      }
      continue;
    }
    // Stagger the first interval to spread the members' heartbeats over time.
    const int64_t interval_us = response.heartbeat_interval_ms * 1'000;
    const int64_t member_count = run.settings.number("members", 1000);
    const int64_t delay_us = is_first ? interval_us * number / member_count : interval_us;
    co_await sleep_until(Shard::current().now_us() + delay_us);
    is_first = false;
  }
}

// Waits until every partition is assigned to a member, then returns the current time in microseconds.
task<int64_t> wait_until_assigned(const Run& run, const GroupAssignments& members) {
  while (std::cmp_not_equal(members.partitions, run.partitions))
    co_await sleep_until(Shard::current().now_us() + 5'000);
  co_return Shard::current().now_us();
}

task<void> run_group(Run& run) {
  const int64_t count = run.settings.number("members", 1000);
  GroupAssignments members;
  bool should_leave = false;
  const bool never_leave = false;
  runtime::Scope scope;
  run.start();
  for (int64_t i = 0; i < count; ++i) scope.spawn(run_member(run, i, members, i == 0 ? should_leave : never_leave));
  const int64_t join_duration_us = co_await wait_until_assigned(run, members) - run.started_us;
  co_await sleep_until(Shard::current().now_us() + 15'000'000);  // let all members reach their target assignment
  std::fprintf(stderr, "settled\n");  // the caller measures the CPU time of heartbeats from here
  std::fflush(stderr);
  const int64_t heartbeats = members.heartbeats;
  co_await sleep_until(Shard::current().now_us() + run.seconds * 1'000'000);
  const int64_t steady_heartbeats = members.heartbeats - heartbeats;
  std::fprintf(stderr, "leaving\n");
  std::fflush(stderr);
  members.revocations = 0;
  should_leave = true;
  while (!members.owned["member-000000"].empty()) co_await sleep_until(Shard::current().now_us() + 1'000);
  const int64_t left_at_us = Shard::current().now_us();
  const int64_t rebalance_duration_us = co_await wait_until_assigned(run, members) - left_at_us;
  fmt::print("{{\"joined_ms\": {}, \"heartbeats\": {}, \"settled_ms\": {}, \"paused\": {}}}\n", join_duration_us / 1000,
             steady_heartbeats, rebalance_duration_us / 1000, members.revocations);
  std::fflush(stdout);
  std::_Exit(0);
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  using namespace moldau;
  const std::string subcommand = argc > 1 ? argv[1] : "";
  if (subcommand != "transactions" && subcommand != "group") {
    std::fprintf(
        stderr, "usage: moldau_coordinator_load transactions|group --server HOST:PORT --topic NAME [--KEY VALUE]...\n");
    return 2;
  }
  const bench::Settings settings(argc, argv);
  const auto environment = runtime::make_real_environment({});
  environment->run([&]() -> runtime::task<void> {
    bench::Run run{.environment = *environment, .settings = settings};
    if (subcommand == "group")
      co_await bench::run_group(run);
    else
      co_await bench::run_transactions(run);
  });
}
