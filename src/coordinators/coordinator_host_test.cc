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

struct Seen {
  int machines = 0;                  // one per load attempt
  std::vector<std::string> records;  // replayed keys; uncommitted keys end in "?"
  int committed = 0;                 // appends
};

// Appends each key of a request as a separate batch, and responds once the last is committed.
class Echo {
 public:
  struct Call {
    uint64_t token = 0;
  };
  using Request = std::vector<std::string>;
  using Response = std::string;
  struct Append {
    uint64_t id = 0;
    std::string word;
  };
  struct Reply {
    uint64_t token = 0;
    std::string response;
  };
  struct Output {
    std::vector<Append> appends;
    std::vector<Reply> replies;
  };

  explicit Echo(Seen& seen) : seen_(&seen) {
    ++seen.machines;
    seen.records.clear();
  }

  void replay(ByteView key, std::optional<ByteView>, int64_t) {
    seen_->records.push_back(std::string(as_text(key)) + (last_ > 0 ? "?" : ""));
  }
  void replay_transaction_marker(int64_t, bool) {}
  uint64_t begin_uncommitted() { return ++last_; }
  Output finish_loading(int64_t) {
    refusal_.clear();
    return {};
  }
  Output unload() {
    refusal_ = "not coordinator";
    return answer_from(0, refusal_);
  }
  Output step(const Call& call, const Request& request, int64_t) {
    if (!refusal_.empty()) return {.replies = {{call.token, refusal_}}};
    Output output;
    for (const std::string& word : request) output.appends.push_back({++last_, word});
    waiting_[last_] = call.token;
    return output;
  }
  Output on_committed(uint64_t id, int64_t) {
    ++seen_->committed;
    const auto waiting = waiting_.extract(id);
    if (waiting.empty()) return {};
    return {.replies = {{waiting.mapped(), "committed"}}};
  }
  Output on_append_failed(uint64_t first, ErrorCode, int64_t) { return answer_from(first, "failed"); }
  Output on_commit_timed_out(uint64_t id, int64_t) {
    const auto waiting = waiting_.extract(id);
    if (waiting.empty()) return {};
    return {.replies = {{waiting.mapped(), "timed out"}}};
  }
  [[nodiscard]] std::optional<int64_t> next_deadline() const { return std::nullopt; }
  Output tick(int64_t) { return {}; }

 private:
  Output answer_from(uint64_t first, const std::string& response) {
    Output output;
    for (auto at = waiting_.lower_bound(first); at != waiting_.end(); at = waiting_.erase(at))
      output.replies.push_back({at->second, response});
    return output;
  }

  Seen* seen_;
  std::string refusal_ = "loading";
  uint64_t last_ = 0;
  std::map<uint64_t, uint64_t> waiting_;  // append id to request token
};

using EchoHost = CoordinatorHost<Echo>;

Bytes batch_of(const std::string& word) {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  builder.append(1'750'000'000'000, as_bytes(word), std::nullopt);
  return builder.finish();
}
EpochAppends::Batch encode(const Echo::Append& append, int64_t) {
  return {append.id, append.word == "unencodable" ? Bytes() : batch_of(append.word), {}};
}

struct HostWorld {
  runtime::Environment& environment;
  Partition& partition;
  metadata::Partition described;
  Seen seen{};
  std::unique_ptr<EchoHost> host{};
  std::vector<std::string> answers{};
  runtime::Scope clients{};

  void start() {
    host = std::make_unique<EchoHost>(environment, partition, 1000, encode, [this] { return Echo(seen); });
    host->start();
  }
  void ask(std::vector<std::string> words) { clients.spawn(ask_host(*this, std::move(words))); }
  static task<void> ask_host(HostWorld& world, std::vector<std::string> words) {
    world.answers.push_back(co_await world.host->ask({}, std::move(words)));
  }
  task<void> stop() {
    co_await host->stop();
    co_await clients.join();
    host.reset();
  }
  void begin_leader_epoch() {
    ++described.leader_epoch;
    ++described.partition_epoch;
    EXPECT_EQ(partition.take_state(described), Partition::Change::became_leader);
  }
  // Stalls the high watermark by requiring a second in-sync replica that does not exist.
  void hold() {
    described.replicas = {1, 2};
    ++described.partition_epoch;
    partition.set_min_insync_replicas(2);
    EXPECT_EQ(partition.take_state(described), Partition::Change::none);
  }
  void release() {
    partition.set_min_insync_replicas(1);
    partition.check_isr();
  }
  [[nodiscard]] int64_t end() const { return partition.log().log_end_offset().value(); }
};

using Story = task<void> (*)(HostWorld&);

task<void> tell(TestBroker& broker, Story story) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.num_partitions = topic.replication_factor = 1;
  topic.configs = {{"max.message.bytes", "400000"}};
  EXPECT_EQ((co_await broker.ask<protocol::CreateTopicsResponse>(request)).topics.at(0).error_code, ErrorCode::none);
  replicas::Replicas& replicas = broker.broker().replicas;
  const metadata::Topic* made = replicas.first_shard().image->find_topic("t");
  HostWorld world{replicas.environment, *replicas.first_shard().find(made->id, 0), *made->find(0)};
  co_await story(world);
  if (world.host) co_await world.stop();
}

void with_partition(Story story) {
  server::with_broker([story](TestBroker& broker) { return tell(broker, story); }, 1);
}

TEST(CoordinatorHost, pipelines_uncommitted_appends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.hold();
    world.ask({"a"});
    world.ask({"b", "c"});
    while (world.end() < 3) co_await runtime::sleep_ms(1);
    EXPECT_EQ(world.seen.committed, 0);
    EXPECT_TRUE(world.answers.empty());
    world.release();
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("committed", "committed"));
    EXPECT_EQ(world.seen.committed, 3);
  });
}

TEST(CoordinatorHost, reports_commit_timeouts) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.hold();
    world.ask({"a"});
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("timed out"));
    world.release();
    while (world.seen.committed < 1) co_await runtime::sleep_ms(1);
  });
}

TEST(CoordinatorHost, failed_append_fails_all_later_appends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.ask({"a", std::string(500'000, 'x'), "b"});
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("failed"));
    world.ask({"c"});
    co_await world.clients.join();
    EXPECT_EQ(world.answers.back(), "committed");
    EXPECT_EQ(world.end(), 2) << "\"b\" depends on a record that is not in the log";
  });
}

TEST(CoordinatorHost, an_append_that_cannot_be_encoded_fails) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.ask({"unencodable"});
    co_await world.clients.join();
    world.ask({"a"});
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("failed", "committed"));
    EXPECT_EQ(world.end(), 1);
  });
}

TEST(CoordinatorHost, unloads_when_its_leader_epoch_ends) {
  with_partition([](HostWorld& world) -> task<void> {
    world.start();
    world.hold();
    world.ask({"a"});
    while (world.end() < 1) co_await runtime::sleep_ms(1);
    world.begin_leader_epoch();
    world.ask({"b"});
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("not coordinator", "not coordinator"));
    EXPECT_EQ(world.end(), 1);
  });
}

TEST(CoordinatorHost, distinguishes_uncommitted_records_during_load) {
  with_partition([](HostWorld& world) -> task<void> {
    const LeaderEpoch epoch(world.partition.leader_epoch());
    Bytes first = batch_of("first"), second = batch_of("second");
    EXPECT_TRUE(co_await world.partition.append_own(first, epoch));
    world.hold();
    EXPECT_TRUE(co_await world.partition.append_own(second, epoch));
    world.start();
    while (world.seen.records.size() < 2) co_await runtime::sleep_ms(1);
    EXPECT_THAT(world.seen.records, ElementsAre("first", "second?"));
    EXPECT_EQ(world.seen.committed, 0);
    world.release();
    while (world.seen.committed < 1) co_await runtime::sleep_ms(1);
  });
}

// Deleting records during the load makes the first attempt fail.
TEST(CoordinatorHost, retries_a_failed_load) {
  with_partition([](HostWorld& world) -> task<void> {
    const LeaderEpoch epoch(world.partition.leader_epoch());
    Offset end{0};
    for (int i = 0; i < 8; ++i) {
      Bytes large = batch_of(std::string(300'000, 'x'));
      end = *co_await world.partition.append_own(large, epoch);
    }
    Bytes last = batch_of("last");
    EXPECT_TRUE(co_await world.partition.append_own(last, epoch));
    EXPECT_EQ(co_await world.partition.wait_committed(end, epoch), ErrorCode::none);
    world.start();
    EXPECT_TRUE(co_await world.partition.delete_records_before(end));
    world.ask({"early"});
    co_await world.clients.join();
    EXPECT_THAT(world.answers, ElementsAre("loading"));
    while (world.seen.machines < 2 || world.seen.records.empty()) co_await runtime::sleep_ms(1);
    EXPECT_THAT(world.seen.records, ElementsAre("last"));
    world.ask({"late"});
    co_await world.clients.join();
    EXPECT_EQ(world.answers.back(), "committed");
  });
}

TEST(CoordinatorHost, can_be_stopped_while_loading) {
  with_partition([](HostWorld& world) -> task<void> {
    Bytes large = batch_of(std::string(300'000, 'x'));
    EXPECT_TRUE(co_await world.partition.append_own(large, LeaderEpoch(world.partition.leader_epoch())));
    dynamic_cast<runtime::simulated::SimulatedEnvironment&>(world.environment).node().disk_faults.later = 1;
    world.start();
    EXPECT_TRUE(world.seen.records.empty());
    co_await world.stop();
    EXPECT_TRUE(world.seen.records.empty());
  });
}

// Kafka wrote these formats before 0.11. They must not block loading.
TEST(CoordinatorHost, loads_past_legacy_messages) {
  with_partition([](HostWorld& world) -> task<void> {
    const std::string value(100'000, 'x');
    const LeaderEpoch epoch(world.partition.leader_epoch());
    for (int64_t offset = 0; offset < 4; ++offset) {
      const Bytes old = storage::test::encode({.offset = offset, .value = value});
      EXPECT_TRUE(co_await world.partition.log().append_as_follower(old, epoch));
    }
    Bytes last = batch_of("last");
    EXPECT_TRUE(co_await world.partition.append_own(last, epoch));
    world.start();
    while (world.seen.records.empty()) co_await runtime::sleep_ms(1);
  });
}

}  // namespace
}  // namespace moldau::coordinators
