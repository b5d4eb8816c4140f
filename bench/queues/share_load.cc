// moldau_share_load runs many share group members (KIP-932) in one process, and accepts every record. Prints "reading"
// once all members have an assignment, and one line of JSON at the end.
//
//   moldau_share_load GROUP --server 127.0.0.1:9092 --topic bench --members 1 --seconds 4 --records 1000000 --each 0
//   --bytes 52428800
//
// With --each 0, a member acknowledges all records of a response in its next ShareFetch, as the Java client does by
// default. With --each 1, it sends one ShareAcknowledge per record and waits for the response, like the Java client
// with commitSync() after each record. A record counts once its acknowledgment is confirmed. The run ends after
// --records or --seconds. The group must start at the earliest offset.
#include <fmt/format.h>

#include <random>
#include <utility>

#include "../session.h"
#include "base/uuid.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "protocol/messages/share_group_heartbeat_request.h"
#include "protocol/messages/share_group_heartbeat_response.h"
#include "runtime/real/environment.h"
#include "runtime/scope.h"

namespace moldau::bench {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareAcknowledgeResponse;
using protocol::ShareFetchRequest;
using protocol::ShareFetchResponse;
using protocol::ShareGroupHeartbeatRequest;
using protocol::ShareGroupHeartbeatResponse;
using runtime::Shard;

constexpr int16_t heartbeat_version = 1;
constexpr int16_t share_version = 2;
constexpr int8_t accept = 1;

struct Run {
  runtime::Environment& environment;
  const Settings& settings;
  std::string group;
  std::string topic = settings.text("topic", "bench");
  int64_t members = settings.number("members", 1);
  int64_t max_records = settings.number("records", 1'000'000);
  bool acks_each_record = settings.number("each", 0) != 0;

  int64_t joined_count = 0;
  runtime::Signal all_joined;
  int64_t started_us = 0;
  int64_t end_us = 0;
  int64_t records = 0;  // records accepted so far
  int64_t fetches = 0;

  [[nodiscard]] bool is_done() const { return Shard::current().now_us() >= end_us || records >= max_records; }
};

struct Range {
  int32_t partition = 0;
  int64_t first = 0;
  int64_t last = 0;

  [[nodiscard]] int64_t records() const { return last - first + 1; }
};

class Member {
 public:
  Member(Run& run, Session session, std::string id) : run_(run), session_(std::move(session)), id_(std::move(id)) {}

  // Returns once the member has an assignment.
  task<void> join() {
    co_await find_coordinator(session_, run_.group, 0);
    heartbeat_.group_id = run_.group;
    heartbeat_.member_id = id_;
    heartbeat_.subscribed_topic_names = {run_.topic};
    while (true) {
      const auto response = co_await session_.call<ShareGroupHeartbeatResponse>(heartbeat_, heartbeat_version);
      if (response.error_code == ErrorCode::none) {
        heartbeat_.member_epoch = response.member_epoch;
        heartbeat_.subscribed_topic_names.reset();
        if (response.assignment && !response.assignment->topic_partitions.empty()) {
          const auto& assigned = response.assignment->topic_partitions[0];
          topic_id_ = assigned.topic_id;
          partitions_ = assigned.partitions;
          co_return;
        }
      } else if (response.error_code != ErrorCode::coordinator_not_available &&
                 response.error_code != ErrorCode::not_coordinator &&
                 response.error_code != ErrorCode::coordinator_load_in_progress) {
        check_ok(response.error_code, "ShareGroupHeartbeat");
      }
      co_await sleep_until(Shard::current().now_us() + 100'000);
    }
  }

  task<void> leave() {
    heartbeat_.member_epoch = -1;
    co_await session_.call<ShareGroupHeartbeatResponse>(heartbeat_, heartbeat_version);
  }

  task<void> consume_loop() {
    while (!run_.is_done()) {
      const std::vector<Range> acquired = co_await fetch();
      if (run_.acks_each_record) {
        for (const Range& range : acquired)
          for (int64_t offset = range.first; offset <= range.last && !run_.is_done(); ++offset)
            co_await acknowledge({range.partition, offset, offset});
      } else {
        pending_acks_ = acquired;
      }
    }
  }

 private:
  // Acknowledges the previously fetched records and fetches more.
  task<std::vector<Range>> fetch() {
    ShareFetchRequest request;
    request.group_id = run_.group;
    request.member_id = id_;
    request.share_session_epoch = next_epoch_;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.max_bytes = static_cast<int32_t>(run_.settings.number("bytes", 50 << 20));
    request.max_records = 500;  // as the Java client does
    request.batch_size = 500;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = topic_id_;
    if (next_epoch_ == 0)
      for (const int32_t partition : partitions_) topic.partitions.emplace_back().partition_index = partition;
    for (const Range& range : pending_acks_) {
      if (topic.partitions.empty() || topic.partitions.back().partition_index != range.partition)
        topic.partitions.emplace_back().partition_index = range.partition;
      topic.partitions.back().acknowledgement_batches.push_back({range.first, range.last, {accept}});
    }
    if (topic.partitions.empty()) request.topics.clear();
    ++next_epoch_;
    const auto response = co_await session_.call<ShareFetchResponse>(request, share_version);
    check_ok(response.error_code, "ShareFetch");
    ++run_.fetches;
    for (const Range& range : std::exchange(pending_acks_, {})) run_.records += range.records();
    std::vector<Range> acquired;
    for (const auto& topic_response : response.responses)
      for (const auto& partition : topic_response.partitions) {
        check_ok(partition.error_code, "ShareFetch for a partition");
        check_ok(partition.acknowledge_error_code, "acknowledgment in ShareFetch");
        for (const auto& batch : partition.acquired_records)
          acquired.push_back({partition.partition_index, batch.first_offset, batch.last_offset});
      }
    co_return acquired;
  }

  task<void> acknowledge(Range range) {
    ShareAcknowledgeRequest request;
    request.group_id = run_.group;
    request.member_id = id_;
    request.share_session_epoch = next_epoch_++;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = topic_id_;
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = range.partition;
    partition.acknowledgement_batches.push_back({range.first, range.last, {accept}});
    const auto response = co_await session_.call<ShareAcknowledgeResponse>(request, share_version);
    check_ok(response.error_code, "ShareAcknowledge");
    for (const auto& topic_response : response.responses)
      for (const auto& partition_response : topic_response.partitions)
        check_ok(partition_response.error_code, "ShareAcknowledge for a partition");
    run_.records += range.records();
  }

  Run& run_;
  Session session_;
  std::string id_;
  ShareGroupHeartbeatRequest heartbeat_;
  Uuid topic_id_;
  std::vector<int32_t> partitions_;
  int32_t next_epoch_ = 0;  // share session epoch
  std::vector<Range> pending_acks_;
};

task<void> run_member(Run& run, std::string id) {
  Member member(run, Session(co_await connect(run.environment, run.settings.text("server", "127.0.0.1:9092"))),
                std::move(id));
  co_await member.join();
  if (++run.joined_count == run.members) {
    fmt::print("reading\n");  // the caller measures the server's CPU time from here
    std::fflush(stdout);
    run.started_us = Shard::current().now_us();
    run.end_us = run.started_us + run.settings.number("seconds", 4) * 1'000'000;
    run.all_joined.notify_all();
  }
  while (run.joined_count < run.members) co_await run.all_joined.wait();
  co_await member.consume_loop();
  co_await member.leave();
}

task<void> run_group(Run& run) {
  std::random_device random;
  runtime::Scope scope;
  for (int64_t i = 0; i < run.members; ++i) scope.spawn(run_member(run, Uuid{random(), i + 1}.to_string()));
  co_await scope.join();
  const double elapsed_s = static_cast<double>(Shard::current().now_us() - run.started_us) / 1e6;
  fmt::print("{{\"seconds\": {:.3f}, \"records\": {}, \"fetches\": {}}}\n", elapsed_s, run.records, run.fetches);
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  using namespace moldau;
  if (argc < 2 || argv[1][0] == '-') {
    std::fprintf(stderr, "usage: moldau_share_load GROUP --server HOST:PORT --topic NAME [--KEY VALUE]...\n");
    return 2;
  }
  const bench::Settings settings(argc, argv);
  const auto environment = runtime::make_real_environment({});
  environment->run([&]() -> runtime::task<void> {
    bench::Run run{.environment = *environment, .settings = settings, .group = argv[1]};
    co_await bench::run_group(run);
  });
}
