// Brokers that send heartbeats, but report that they cannot reach each other.
#include <gmock/gmock.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/min_insync_rules.h"
#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Three brokers, each of which leads a partition with three replicas.
struct IsolatedBrokers : ::testing::Test {
  IsolatedBrokers() { world.create("t", 3, 3); }

  void create_on(const std::string& name, std::vector<int32_t> replicas) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({name, -1, -1, {{0, std::move(replicas), {}}}, {}, {}});
    ASSERT_EQ(world.send(request).response.topics.at(0).error_code, protocol::ErrorCode::none);
  }

  // Each simulated second, every running broker sends a heartbeat and the controller checks for isolated brokers.
  void advance_seconds(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      world.now_ms += 1000;
      for (const int32_t id : running) {
        protocol::BrokerHeartbeatRequest request;
        request.broker_id = id;
        request.broker_epoch = world.image().find_broker(id)->epoch;
        request.current_metadata_offset = world.end().value() - 1;
        request.unreachable_brokers = unreachable[id];
        isolated_from[id] = world.send(request).response.isolated_from;
      }
      const auto outcome = world.controller().fence_one_isolated_broker(world.now_ms);
      world.append(outcome.records);
      last_result = outcome.response;
      if (last_result && last_result->is_fenced) fenced.push_back(last_result->id);
    }
  }

  World world{3, 100};
  std::set<int32_t> running{1, 2, 3};
  std::map<int32_t, std::vector<int32_t>> unreachable;    // peers that each broker reports as unreachable
  std::map<int32_t, std::vector<int32_t>> isolated_from;  // the peers listed in each heartbeat response
  std::optional<IsolatedBroker> last_result;              // latest fence_one_isolated_broker() result
  std::vector<int32_t> fenced;                            // brokers fenced so far
};

TEST_F(IsolatedBrokers, one_of_two_partitioned_brokers_is_fenced_until_the_link_recovers) {
  unreachable = {{1, {2}}, {2, {1}}};
  advance_seconds(30);
  EXPECT_THAT(fenced, ElementsAre(2));
  EXPECT_TRUE(world.controller().image()->find_broker(2)->fenced);
  EXPECT_THAT(isolated_from[2], ElementsAre(1));
  for (size_t index = 0; index < 3; ++index) EXPECT_THAT(world.partition("t", index).leader, ::testing::AnyOf(1, 3));

  unreachable.clear();
  advance_seconds(1);
  EXPECT_TRUE(world.image().is_active(2));
  EXPECT_THAT(isolated_from[2], IsEmpty());
}

TEST_F(IsolatedBrokers, broker_with_most_broken_links_is_fenced) {
  unreachable[3] = {1};
  advance_seconds(3);
  unreachable[2] = {1};
  advance_seconds(30);
  EXPECT_THAT(fenced, ElementsAre(1));
}

TEST_F(IsolatedBrokers, tie_fences_the_broker_with_fewer_leaders) {
  create_on("more", {2, 1, 3});
  unreachable[1] = {2};
  advance_seconds(30);
  EXPECT_THAT(fenced, ElementsAre(1));
}

TEST_F(IsolatedBrokers, broker_without_heartbeats_is_left_to_the_session_timeout) {
  advance_seconds(1);
  running.erase(1);
  unreachable[3] = {1};
  advance_seconds(30);
  EXPECT_THAT(fenced, IsEmpty());
}

TEST_F(IsolatedBrokers, the_only_replica_of_a_partition_is_not_fenced) {
  create_on("only", {1});
  unreachable = {{2, {1}}, {3, {1}}};
  advance_seconds(30);
  EXPECT_THAT(fenced, IsEmpty()) << "the two healthy brokers are not fenced either";
  EXPECT_EQ(last_result, (IsolatedBroker{.id = 1, .peers = {2, 3}, .is_fenced = false}));
}

TEST_F(IsolatedBrokers, fencing_preserves_min_isr) {
  world.append({cluster_min_insync_record(2)});
  create_on("pair", {3, 2});
  unreachable = {{1, {2}}, {2, {1}}};
  advance_seconds(30);
  EXPECT_THAT(fenced, ElementsAre(1));
}

TEST_F(IsolatedBrokers, broker_is_unfenced_when_a_partition_needs_it) {
  world.append({cluster_min_insync_record(2)});
  unreachable = {{1, {2}}, {2, {1}}};
  advance_seconds(10);
  ASSERT_THAT(fenced, ElementsAre(2));
  create_on("pair", {3, 2});
  advance_seconds(1);
  EXPECT_TRUE(world.image().is_active(2));
}

TEST_F(IsolatedBrokers, self_reports_and_unknown_brokers_are_ignored) {
  unreachable[1] = {1, -1, 77};
  advance_seconds(30);
  EXPECT_EQ(last_result, std::nullopt);
  EXPECT_THAT(fenced, IsEmpty());
}

}  // namespace
}  // namespace moldau::controller::test
