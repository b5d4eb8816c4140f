// What exists does not lengthen the event loop iterations of a shard, and large failovers survive an interruption.
#include <cstdlib>

#include "base/work_meter.h"
#include "client/admin/log_directories.h"
#include "client/groups/groups.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/delete_topics_response.h"
#include "protocol/topic_name.h"
#include "server/orders_for_test.h"

// An allocation is a step too, so that loops over any collection count if they do real work.
void* operator new(size_t size) {
  ++moldau::work_steps;
  if (void* memory = std::malloc(size)) return memory;
  std::abort();
}
void* operator new(size_t size, const std::nothrow_t&) noexcept { return operator new(size); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, size_t) noexcept { std::free(memory); }

namespace moldau::server {
namespace {

class CrowdedCluster : public TestCluster {
 public:
  static constexpr int topics_per_request = 250;

  CrowdedCluster(int brokers, int topics)
      : TestCluster(brokers, 1, "offsets.retention.check.interval.ms=10000\n"), topics_(topics) {
    EXPECT_TRUE(world.run_until(
        [this] {
          if (node == nullptr) node = starting_node(1);
          if (peer == nullptr) peer = starting_node(2);
          return node != nullptr && peer != nullptr;
        },
        second_us));
    EXPECT_TRUE(run_until_ready());
  }

  static std::string name_of(int number) { return fmt::format("device-{}", number); }

  void create(int16_t replicas) {
    run_client([&](Cluster& client) -> task<void> {
      for (int first = 0; first < topics_; first += topics_per_request) {
        protocol::CreateTopicsRequest request;
        for (int i = first; i < first + topics_per_request; ++i)
          request.topics.push_back({.name = name_of(i), .num_partitions = 1, .replication_factor = replicas});
        EXPECT_TRUE(co_await client.call_any<protocol::CreateTopicsResponse>(std::move(request)));
        co_await runtime::sleep_ms(500);
      }
    });
  }
  void remove() {
    run_client([&](Cluster& client) -> task<void> {
      for (int first = 0; first < topics_; first += topics_per_request) {
        protocol::DeleteTopicsRequest request{.timeout_ms = 30'000};
        for (int i = first; i < first + topics_per_request; ++i) request.topics.push_back({.name = name_of(i)});
        EXPECT_TRUE(co_await client.call_any<protocol::DeleteTopicsResponse>(std::move(request)));
        co_await runtime::sleep_ms(500);
      }
    });
  }
  // Broker 1 coordinates the groups, in every cluster. They read all topics: the sampler takes 1,000 partitions of a
  // leader at a time, and its longest iteration is still growing until that many are read.
  void add_groups() {
    run_client([&](Cluster& client) -> task<void> {
      protocol::CreateTopicsRequest request;
      request.topics.push_back({.name = std::string(protocol::offsets_topic),
                                .num_partitions = -1,
                                .replication_factor = -1,
                                .assignments = {{.partition_index = 0, .broker_ids = {1, 2, 3}}}});
      EXPECT_TRUE(co_await client.call_any<protocol::CreateTopicsResponse>(std::move(request)));
      for (int i = 0; i < topics_; i += 2) {
        std::vector<client::CommittedOffset> offsets{{.partition = {name_of(i), 0}, .offset = 0},
                                                     {.partition = {name_of(i + 1), 0}, .offset = 0}};
        EXPECT_TRUE(co_await client::commit_offsets(client, name_of(i), std::move(offsets)));
      }
    });
  }
  void list() {
    run_client([&](Cluster& client) -> task<void> {
      EXPECT_GE((co_await client.all_topics())->size(), static_cast<size_t>(topics_));
      EXPECT_GE((co_await client::describe_broker_log_dirs(client, 1))->front().replicas.size(),
                static_cast<size_t>(topics_));
    });
  }
  void monitor(Node& monitored) {
    int finished = 0;
    monitored.measure([&finished](const auto&) { ++finished; });
    monitored.sample_offsets([&finished](const auto&) { ++finished; });
    EXPECT_TRUE(world.run_until([&] { return finished == 2; }, 30 * second_us));
  }
  [[nodiscard]] bool wait_for(const std::function<bool(const metadata::PartitionTotals&)>& condition) {
    return world.run_until([&] { return condition(node->image()->totals); }, 60 * second_us);
  }
  void bring_back(int id) {
    EXPECT_TRUE(wait_for([this](const auto& totals) { return totals.under_replicated >= topics_; }));
    EXPECT_TRUE(world.run_until([&] { return !machine(id).is_running(); }, 60 * second_us));
    start(id);
    EXPECT_TRUE(wait_for([](const auto& totals) { return totals.under_replicated == 0; }));
  }

  Node* node = nullptr;  // broker 1
  Node* peer = nullptr;  // broker 2

 private:
  int topics_;
};

// The longest iteration of the shards that serve clients, on the brokers that stay up, by event.
std::map<std::string, uint64_t> longest_iterations(int topics) {
  CrowdedCluster cluster(3, topics);
  std::map<std::string, uint64_t> longest;
  const auto measure = [&](const std::string& event, const std::function<void()>& work) {
    for (const int id : {1, 2, TestCluster::controller_id}) cluster.machine(id).longest_iterations.clear();
    work();
    for (const int id : {1, 2})
      for (const int shard : {0, 1})
        longest[event] = std::max(longest[event], cluster.machine(id).longest_iterations[shard]);
  };
  measure("creation", [&] { cluster.create(3); });
  cluster.add_groups();
  measure("idling", [&] { cluster.world.run_for(65 * TestCluster::second_us); });
  for (const auto& [shard, steps] : cluster.machine(TestCluster::controller_id).longest_iterations)
    longest["idling of the controller"] = std::max(longest["idling of the controller"], steps);
  measure("monitoring of the coordinator", [&] { cluster.monitor(*cluster.node); });
  measure("monitoring of its peer", [&] { cluster.monitor(*cluster.peer); });
  measure("listing", [&] { cluster.list(); });
  measure("deletion", [&] {
    cluster.remove();
    cluster.world.run_for(15 * TestCluster::second_us);
  });
  cluster.create(3);
  measure("a restart", [&] {
    cluster.request_stop(3);
    cluster.bring_back(3);
  });
  measure("a kill", [&] {
    cluster.kill(3);
    cluster.bring_back(3);
  });
  return longest;
}

TEST(ManyTopics, and_groups_do_not_lengthen_any_iteration) {
  const std::map<std::string, uint64_t> with_few = longest_iterations(2'000);
  for (const auto& [event, steps] : longest_iterations(8'000)) {
    EXPECT_LE(steps, 2 * with_few.at(event)) << event;
  }
}

TEST(ManyTopics, fail_over_after_those_in_use_even_if_the_controller_fails_in_between) {
  CrowdedCluster cluster(3, 3'000);
  cluster.create(3);
  cluster.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {});
    for (int i = 0; i < 20; ++i)
      EXPECT_TRUE(co_await producer.send({.topic = CrowdedCluster::name_of(i), .partition = 0}));
    co_await producer.close();
  });
  cluster.world.run_for(5 * TestCluster::second_us);
  cluster.machine(TestCluster::controller_id).disk_faults.sync_us = 300'000;
  cluster.kill(3);
  ASSERT_TRUE(cluster.wait_for([](const auto& totals) { return totals.under_replicated > 0; }));
  const metadata::MetadataImagePtr image = cluster.node->image();
  EXPECT_LT(image->totals.under_replicated, 1'000);
  EXPECT_TRUE(image->find_broker(3)->fenced) << "or the leaders would go on waiting for it";
  for (int i = 0; i < 20; ++i) EXPECT_EQ(image->find_topic(CrowdedCluster::name_of(i))->find(0)->isr.size(), 2U);

  cluster.kill(TestCluster::controller_id);
  cluster.start_controller();
  EXPECT_TRUE(
      cluster.wait_for([](const auto& totals) { return totals.under_replicated == 3'000 && totals.offline == 0; }));
}

TEST(ManyTopics, all_get_a_leader_if_the_controller_fails_between_two_batches_of_elections) {
  CrowdedCluster cluster(2, 5'000);
  cluster.create(1);
  cluster.request_stop(2);
  ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.machine(2).is_running(); }, 60 * TestCluster::second_us));
  const int64_t offline = cluster.node->image()->totals.offline;
  ASSERT_GT(offline, 2'000);
  cluster.machine(TestCluster::controller_id).disk_faults.sync_us = 300'000;
  cluster.start(2);
  ASSERT_TRUE(cluster.wait_for([offline](const auto& totals) { return totals.offline < offline; }));
  cluster.kill(TestCluster::controller_id);
  ASSERT_GT(cluster.node->image()->totals.offline, 1'000);
  cluster.start_controller();
  EXPECT_TRUE(cluster.wait_for([](const auto& totals) { return totals.offline == 0; }));
}

}  // namespace
}  // namespace moldau::server
