// Tests the host with a trivial echo coordinator, on a partition whose high watermark can be stalled.
#include "coordinators/coordinator_host.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "protocol/batch_builder.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "server/node_for_test.h"
#include "storage/legacy_messages_for_test.h"

namespace moldau::coordinators {
namespace {

using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;
using server::TestBroker;
using ::testing::ElementsAre;

struct EchoStats {
  int load_attempts = 0;             // state machines created, one per load attempt
  std::vector<std::string> records;  // replayed keys; uncommitted keys end in "?"
  int committed = 0;                 // number of committed appends
};

// Appends each key of a request as a separate batch, and responds once the last is committed.
class EchoCoordinator {
 public:
  struct Call {
    uint64_t token = 0;
  };
  using Request = std::vector<std::string>;
  using Response = std::string;
  struct Append {
    uint64_t id = 0;
    std::string key;
  };
  struct Reply {
    uint64_t token = 0;
    std::string response;
  };
  struct Output {
    std::vector<Append> appends;
    std::vector<Reply> replies;
  };

  explicit EchoCoordinator(EchoStats& stats) : stats_(&stats) {
    ++stats.load_attempts;
    stats.records.clear();
  }

  void replay(ByteView key, std::optional<ByteView>, int64_t) {
    stats_->records.push_back(std::string(as_text(key)) + (last_append_id_ > 0 ? "?" : ""));
  }
  void replay_transaction_marker(int64_t, bool) {}
  uint64_t begin_uncommitted() { return ++last_append_id_; }
  Output finish_loading(int64_t) {
    rejection_.clear();
    return {};
  }
  Output unload() {
    rejection_ = "not coordinator";
    return respond_from(0, rejection_);
  }
  Output step(const Call& call, const Request& request, int64_t) {
    if (!rejection_.empty()) return {.replies = {{call.token, rejection_}}};
    Output output;
    for (const std::string& key : request) output.appends.push_back({++last_append_id_, key});
    pending_[last_append_id_] = call.token;
    return output;
  }
  Output on_committed(uint64_t id, int64_t) {
    ++stats_->committed;
    const auto pending = pending_.extract(id);
    if (pending.empty()) return {};
    return {.replies = {{pending.mapped(), "committed"}}};
  }
  Output on_append_failed(uint64_t first, ErrorCode, int64_t) { return respond_from(first, "failed"); }
  Output on_commit_timed_out(uint64_t id, int64_t) {
    const auto pending = pending_.extract(id);
    if (pending.empty()) return {};
    return {.replies = {{pending.mapped(), "timed out"}}};
  }
  [[nodiscard]] std::optional<int64_t> next_deadline() const { return std::nullopt; }
  Output tick(int64_t) { return {}; }

 private:
  Output respond_from(uint64_t first, const std::string& response) {
    Output output;
    for (auto it = pending_.lower_bound(first); it != pending_.end(); it = pending_.erase(it))
      output.replies.push_back({it->second, response});
    return output;
  }

  EchoStats* stats_;
  std::string rejection_ = "loading";
  uint64_t last_append_id_ = 0;
  std::map<uint64_t, uint64_t> pending_;  // append id to request token
};

using EchoHost = CoordinatorHost<EchoCoordinator>;

Bytes batch_of(const std::string& key) {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  builder.append(1'750'000'000'000, as_bytes(key), std::nullopt);
  return builder.finish();
}
CoordinatorAppender::Batch encode(const EchoCoordinator::Append& append, int64_t) {
  return {append.id, append.key == "unencodable" ? Bytes() : batch_of(append.key), {}};
}

struct HostWorld {
  runtime::Environment& environment;
  Partition& partition;
  metadata::Partition state;
  EchoStats stats{};
  std::unique_ptr<EchoHost> host{};
  std::vector<std::string> responses{};
  runtime::Scope clients{};

  void start() {
    host = std::make_unique<EchoHost>(environment, partition, 1000, encode, [this] { return EchoCoordinator(stats); });
    host->start();
  }
  void send(std::vector<std::string> keys) { clients.spawn(send_to_host(*this, std::move(keys))); }
  static task<void> send_to_host(HostWorld& world, std::vector<std::string> keys) {
    world.responses.push_back(co_await world.host->submit({}, std::move(keys)));
  }
  task<void> stop() {
    co_await host->stop();
    co_await clients.join();
    host.reset();
  }
  void begin_leader_epoch() {
    ++state.leader_epoch;
    ++state.partition_epoch;
    EXPECT_EQ(partition.apply_state(state), Partition::RoleChange::became_leader);
  }
  // Stalls the high watermark by requiring a second in-sync replica that does not exist.
  void stall_commits() {
    state.replicas = {1, 2};
    ++state.partition_epoch;
    partition.set_min_insync_replicas(2);
    EXPECT_EQ(partition.apply_state(state), Partition::RoleChange::none);
  }
  void resume_commits() {
    partition.set_min_insync_replicas(1);
    partition.check_isr();
  }
  [[nodiscard]] int64_t log_end_offset() const { return partition.log().log_end_offset().value(); }
};

using HostScenario = task<void> (*)(HostWorld&);

task<void> run_host_scenario(TestBroker& broker, HostScenario scenario) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.num_partitions = topic.replication_factor = 1;
  topic.configs = {{"max.message.bytes", "400000"}};
  EXPECT_EQ((co_await broker.send<protocol::CreateTopicsResponse>(request)).topics.at(0).error_code, ErrorCode::none);
  replicas::Replicas& replicas = broker.broker().replicas;
  const metadata::Topic* created_topic = replicas.first_shard().image->find_topic("t");
  HostWorld world{dynamic_cast<server::NodeEnvironment&>(replicas.environment).process(),
                  *replicas.first_shard().find(created_topic->id, 0), *created_topic->find(0)};
  co_await scenario(world);
  if (world.host) co_await world.stop();
}

void with_partition(HostScenario scenario) {
  server::with_broker([scenario](TestBroker& broker) { return run_host_scenario(broker, scenario); }, 1,
                      {"moldau.partition.sleep.ms=-1"});  // like the internal topics
}

TEST(CoordinatorHost, pipelines_uncommitted_appends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.stall_commits();
    world.send({"a"});
    world.send({"b", "c"});
    while (world.log_end_offset() < 3) co_await runtime::sleep_ms(1);
    EXPECT_EQ(world.stats.committed, 0);
    EXPECT_TRUE(world.responses.empty());
    world.resume_commits();
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("committed", "committed"));
    EXPECT_EQ(world.stats.committed, 3);
  });
}

TEST(CoordinatorHost, reports_commit_timeouts) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.stall_commits();
    world.send({"a"});
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("timed out"));
    world.resume_commits();
    while (world.stats.committed < 1) co_await runtime::sleep_ms(1);
  });
}

TEST(CoordinatorHost, failed_append_fails_all_later_appends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.send({"a", std::string(500'000, 'x'), "b"});
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("failed"));
    world.send({"c"});
    co_await world.clients.join();
    EXPECT_EQ(world.responses.back(), "committed");
    EXPECT_EQ(world.log_end_offset(), 2) << "\"b\" depends on a record that is not in the log";
  });
}

TEST(CoordinatorHost, an_append_that_cannot_be_encoded_fails) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.send({"unencodable"});
    co_await world.clients.join();
    world.send({"a"});
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("failed", "committed"));
    EXPECT_EQ(world.log_end_offset(), 1);
  });
}

TEST(CoordinatorHost, unloads_when_its_leader_epoch_ends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.stall_commits();
    world.send({"a"});
    while (world.log_end_offset() < 1) co_await runtime::sleep_ms(1);
    world.begin_leader_epoch();
    world.send({"b"});
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("not coordinator", "not coordinator"));
    EXPECT_EQ(world.log_end_offset(), 1);
  });
}

TEST(CoordinatorHost, distinguishes_uncommitted_records_during_load) {
  with_partition([](HostWorld& world) -> task<void> {
    const LeaderEpoch epoch(world.partition.leader_epoch());
    Bytes first = batch_of("first"), second = batch_of("second");
    EXPECT_TRUE(co_await world.partition.append_internal(first, epoch));
    world.stall_commits();
    EXPECT_TRUE(co_await world.partition.append_internal(second, epoch));
    world.start();
    while (world.stats.records.size() < 2) co_await runtime::sleep_ms(1);
    EXPECT_THAT(world.stats.records, ElementsAre("first", "second?"));
    EXPECT_EQ(world.stats.committed, 0);
    world.resume_commits();
    while (world.stats.committed < 1) co_await runtime::sleep_ms(1);
  });
}

// Deleting records during the load makes the first attempt fail.
TEST(CoordinatorHost, retries_a_failed_load) {
  with_partition([](HostWorld& world) -> task<void> {
    const LeaderEpoch epoch(world.partition.leader_epoch());
    Offset end{0};
    for (int i = 0; i < 8; ++i) {
      Bytes large = batch_of(std::string(300'000, 'x'));
      end = *co_await world.partition.append_internal(large, epoch);
    }
    Bytes last = batch_of("last");
    EXPECT_TRUE(co_await world.partition.append_internal(last, epoch));
    EXPECT_EQ(co_await world.partition.wait_committed(end, epoch), ErrorCode::none);
    world.start();
    EXPECT_TRUE(co_await world.partition.delete_records_before(end));
    world.send({"early"});
    co_await world.clients.join();
    EXPECT_THAT(world.responses, ElementsAre("loading"));
    while (world.stats.load_attempts < 2 || world.stats.records.empty()) co_await runtime::sleep_ms(1);
    EXPECT_THAT(world.stats.records, ElementsAre("last"));
    world.send({"late"});
    co_await world.clients.join();
    EXPECT_EQ(world.responses.back(), "committed");
  });
}

TEST(CoordinatorHost, can_be_stopped_while_loading) {
  with_partition([](HostWorld& world) -> task<void> {
    Bytes large = batch_of(std::string(300'000, 'x'));
    EXPECT_TRUE(co_await world.partition.append_internal(large, LeaderEpoch(world.partition.leader_epoch())));
    dynamic_cast<runtime::simulated::SimulatedEnvironment&>(world.environment).node().disk_faults.deferred = 1;
    world.start();
    EXPECT_TRUE(world.stats.records.empty());
    co_await world.stop();
    EXPECT_TRUE(world.stats.records.empty());
  });
}

// Kafka wrote magic 0 and 1 messages before version 0.11. Such messages must not block loading.
TEST(CoordinatorHost, loads_past_legacy_messages) {
  with_partition([](HostWorld& world) -> task<void> {
    const std::string value(100'000, 'x');
    const LeaderEpoch epoch(world.partition.leader_epoch());
    for (int64_t offset = 0; offset < 4; ++offset) {
      const Bytes old = storage::test::encode({.offset = offset, .value = value});
      EXPECT_TRUE(co_await world.partition.log().append_as_follower(old, epoch));
    }
    Bytes last = batch_of("last");
    EXPECT_TRUE(co_await world.partition.append_internal(last, epoch));
    world.start();
    while (world.stats.records.empty()) co_await runtime::sleep_ms(1);
  });
}

}  // namespace
}  // namespace moldau::coordinators
