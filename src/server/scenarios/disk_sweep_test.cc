// Puts one of each broker's two log directories into each state, on one, two or all brokers, under load. Checks what
// stays available meanwhile, and that nothing acknowledged is lost. Every broker leads, follows and coordinates, and
// with combined nodes each is the victim once, including the active controller.
#include <fmt/ranges.h>

#include "client/admin/configs.h"
#include "client/admin/log_directories.h"
#include "client/admin/reassignments.h"
#include "client/groups/groups.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

using client::TopicPartition;
using runtime::simulated::DirectoryFault;

enum class State : uint8_t { cordoned, full, hung, failed, replaced };
constexpr std::string_view state_names[] = {"cordoned", "full", "hung", "failed", "replaced"};

struct SweepCase {
  State state;
  TestCluster::Controllers controllers;
  std::string directory;  // "/a" also holds the metadata log
  std::vector<int> victims;
};

class DiskSweep : public testing::TestWithParam<SweepCase> {
 protected:
  static constexpr int64_t second_us = TestCluster::second_us;
  static constexpr int64_t session_timeout_us = 9 * second_us;

  void SetUp() override {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([](Cluster& client) -> task<void> {
      co_await create(client, "on-a", 3, "/a");
      co_await create(client, "on-b", 3, "/b");
      co_await create(client, "sole-on-a", 1, "/a");
      co_await create(client, "sole-on-b", 1, "/b");
      co_await runtime::sleep_ms(2000);
    });
    for (const char* name : {"on-a", "on-b", "sole-on-a", "sole-on-b"})
      for (const int32_t index : {0, 1, 2}) start_load({name, index});
    cluster.world.run_for(3 * second_us);
  }

  // Broker `index + 1` leads partition `index`.
  static task<void> create(Cluster& client, std::string name, int16_t replicas, std::string directory) {
    const client::NewTopic request{name, 3, replicas, {{"min.insync.replicas", replicas == 1 ? "1" : "2"}}};
    EXPECT_TRUE(co_await client::create_topic(client, request));
    co_await runtime::sleep_ms(500);
    for (const int32_t index : {0, 1, 2}) {
      std::vector<int32_t> brokers{index + 1, (index + 1) % 3 + 1, (index + 2) % 3 + 1};
      brokers.resize(static_cast<size_t>(replicas));
      EXPECT_TRUE(co_await client::reassign(client, {{{name, index}, brokers}}));
      co_await runtime::sleep_ms(1500);
      EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::preferred, {{name, index}}));
      for (const int32_t broker : brokers)
        EXPECT_TRUE(co_await client::move_replica(client, name, index, directory, broker));
    }
  }

  // Returns whether the record was acknowledged.
  task<bool> write(Cluster& client, TopicPartition partition, int64_t timeout_ms) {
    const std::string value = fmt::format("value-{}", ++written_count_);
    bool is_acknowledged = false;
    client::Producer producer(client, {.linger_ms = 0, .delivery_timeout_ms = timeout_ms, .allow_auto_create = false});
    (void)co_await producer.send({.topic = partition.topic, .partition = partition.partition, .value = to_bytes(value)},
                                 [&](const client::client_result<client::RecordMetadata>& delivery) {
                                   if (delivery) acknowledged_[partition][delivery->offset] = value;
                                   is_acknowledged = delivery.has_value();
                                 });
    co_await producer.flush();
    co_await producer.close();
    co_return is_acknowledged;
  }

  static task<bool> commit(Cluster& client, TopicPartition partition) {
    const std::string group = fmt::format("{}-{}", partition.topic, partition.partition);
    co_return (co_await client::commit_offsets(client, group, {{.partition = partition, .offset = 1}})).has_value();
  }

  void start_load(TopicPartition partition) {
    ++running_clients_;
    cluster.spawn_client([this, partition](Cluster& client) -> task<void> {
      while (!is_stopping_) {
        (void)co_await write(client, partition, 5000);
        if (partition.topic.starts_with("on-")) (void)co_await commit(client, partition);
        co_await runtime::sleep_ms(300);
      }
      --running_clients_;
    });
  }

  // Reads for up to two seconds.
  static task<std::map<int64_t, std::string>> read(Cluster& client, TopicPartition partition) {
    std::map<int64_t, std::string> records;
    client::Fetcher fetcher(client, {});
    fetcher.assign(partition, 0);
    for (int tries = 0; tries < 10; ++tries) {
      const auto polled = co_await fetcher.poll(200);
      if (!polled) continue;
      for (const client::FetchedPartition& fetched : *polled) {
        for (const auto& record : fetched.records) records[record.offset] = as_text(*record.value);
        if (!fetched.error && fetched.next_offset == fetched.high_watermark) co_return records;
      }
    }
    co_return records;
  }

  // A new client, so that it has no request waiting from before.
  void expect_available(const TopicPartition& partition, bool is_writable, bool is_readable) {
    SCOPED_TRACE(fmt::format("{}-{}", partition.topic, partition.partition));
    cluster.run_client([&](Cluster& client) -> task<void> {
      // Each other lookup would wait until all of the topic's partitions have a leader.
      if (is_readable) EXPECT_TRUE(co_await client.topic(partition.topic, false, false));
      if (is_writable) EXPECT_TRUE(co_await write(client, partition, 2000));
      if (is_readable) EXPECT_FALSE((co_await read(client, partition)).empty());
    });
  }

  void restart(int id, bool with_new_disk) {
    if (cluster.machine(id).is_running()) cluster.kill(id);
    runtime::simulated::Disk& disk = cluster.machine(id).disk;
    for (const std::string& path : with_new_disk ? disk.files(GetParam().directory) : std::vector<std::string>{}) {
      EXPECT_EQ(disk.remove(path), 0);
      (void)disk.remove(path.substr(0, path.rfind('/')));
    }
    cluster.start(id);
    ASSERT_TRUE(cluster.run_until_ready());
  }

  void begin_fault(int id) {
    const auto& [state, controllers, directory, victims] = GetParam();
    if (state == State::replaced) {
      restart(id, true);
      cluster.world.run_for(10 * second_us);
    } else if (state == State::cordoned) {
      cluster.run_client([&](Cluster& client) -> task<void> {
        EXPECT_TRUE(co_await client::alter_broker_configs(client, id, {{"cordoned.log.dirs", directory}}, false));
      });
    } else {
      cluster.machine(id).disk_faults.directories[directory] = state == State::full   ? DirectoryFault::full
                                                               : state == State::hung ? DirectoryFault::hung
                                                                                      : DirectoryFault::failed;
    }
  }

  void expect_recovery() {
    cluster.world.run_for(25 * second_us);
    is_stopping_ = true;
    ASSERT_TRUE(cluster.world.run_until([this] { return running_clients_ == 0; }, 120 * second_us));
    for (const int id : {1, 2, 3})
      if (GetParam().state != State::replaced) EXPECT_THAT(cluster.problems(id), testing::IsEmpty());
    cluster.run_client([this](Cluster& client) -> task<void> {
      for (const auto& [partition, records] : acknowledged_) {
        SCOPED_TRACE(fmt::format("{}-{}", partition.topic, partition.partition));
        if (GetParam().state == State::replaced && partition.topic.starts_with("sole") && is_hit(partition)) continue;
        const auto response = co_await client.metadata(std::vector{partition.topic});
        const auto& state = response.value().topics.at(0).partitions.at(static_cast<size_t>(partition.partition));
        EXPECT_EQ(state.isr_nodes.size(), state.replica_nodes.size());
        EXPECT_TRUE(std::ranges::includes(co_await read(client, partition), records));
      }
    });
  }

  // Whether the fault takes the partition's first replica out of service. A broker cannot do without its metadata log.
  [[nodiscard]] bool is_hit(const TopicPartition& partition) const {
    const auto& [state, controllers, directory, victims] = GetParam();
    const bool stops_broker = directory == "/a" && (state == State::hung || state == State::failed);
    return state != State::cordoned && (stops_broker || partition.topic.back() == directory.back()) &&
           (!partition.topic.starts_with("sole") || std::ranges::count(victims, partition.partition + 1) > 0);
  }

  TestCluster cluster{3, 1, "log.dirs=/a,/b\n", GetParam().controllers};

 private:
  std::map<TopicPartition, std::map<int64_t, std::string>> acknowledged_;
  int written_count_ = 0;
  int running_clients_ = 0;
  bool is_stopping_ = false;
};

TEST_P(DiskSweep, takes_no_more_out_of_service_than_the_fault) {
  const auto& [state, controllers, directory, victims] = GetParam();
  for (const int id : victims) begin_fault(id);
  cluster.world.run_for(session_timeout_us);

  for (const char* name : {"on-a", "on-b", "sole-on-a", "sole-on-b"}) {
    for (const int32_t index : {0, 1, 2}) {
      const TopicPartition partition{name, index};
      const bool is_sole = partition.topic.starts_with("sole");
      const size_t replicas = is_sole ? 1 : 3;
      const bool is_whole = !is_hit(partition) || (state == State::replaced && !is_sole);
      const size_t intact = is_whole ? replicas : is_sole ? 0 : replicas - victims.size();
      expect_available(partition, intact >= std::min<size_t>(replicas, 2), intact > 0 || state == State::full);
    }
  }
  if (victims.size() == 1 || (state != State::hung && state != State::failed))
    cluster.run_client([this](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client.all_topics());  // the first address may be that of a node that has exited
      const int64_t start_us = cluster.world.now_us();
      for (const int32_t index : {0, 1, 2})
        for (const char* name : {"on-a", "on-b"}) EXPECT_TRUE(co_await commit(client, {name, index}));
      EXPECT_LT(cluster.world.now_us() - start_us, 2 * second_us);
    });

  for (const int id : victims) cluster.machine(id).disk_faults.directories.clear();
  if (state == State::failed)
    for (const int id : victims) restart(id, false);
  expect_recovery();
}

std::vector<SweepCase> all_cases() {
  using enum TestCluster::Controllers;
  std::vector<SweepCase> cases;
  for (const State state : {State::cordoned, State::full, State::hung, State::failed, State::replaced}) {
    for (const std::vector<int>& victims : {std::vector{1}, {1, 2}, {1, 2, 3}})
      for (const auto controllers : {dedicated, every_broker}) cases.push_back({state, controllers, "/b", victims});
    cases.push_back({state, dedicated, "/a", {1}});
    for (const int victim : {1, 2, 3}) cases.push_back({state, every_broker, "/a", {victim}});
  }
  return cases;
}

std::string name_of_case(const testing::TestParamInfo<SweepCase>& info) {
  const auto& [state, controllers, directory, victims] = info.param;
  return fmt::format(
      "{}_{}_disk_of_{}_{}", state_names[static_cast<size_t>(state)], directory == "/a" ? "metadata" : "data",
      controllers == TestCluster::Controllers::dedicated ? "broker" : "combined_node", fmt::join(victims, "_"));
}

INSTANTIATE_TEST_SUITE_P(, DiskSweep, testing::ValuesIn(all_cases()), name_of_case);

}  // namespace
}  // namespace moldau::server
