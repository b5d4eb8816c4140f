#include "balancer/planner/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "balancer/planner/model_for_test.h"

namespace moldau::balancer {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Plan balance(ModelForTest& model, const Goals& goals = {}) {
  Plan plan = plan_balance(model, goals);
  model.apply(plan);
  return plan;
}

// A disk of 100 GB.
Disk disk_with(int64_t used_gigabytes, std::string path = "/data") {
  return {.path = std::move(path), .total_bytes = 100 * gigabyte, .free_bytes = (100 - used_gigabytes) * gigabyte};
}

size_t racks_of(const ClusterModel& model, const BrokerIds& brokers) {
  std::set<std::optional<std::string>> racks;
  for (const int32_t id : brokers) racks.insert(model.find(id)->rack);
  return racks.size();
}

TEST(Plan, spreads_each_topic_although_the_totals_are_even) {
  ModelForTest model(4);
  model.add(50, {1, 2}, 0);
  model.add(50, {3, 4}, 0);
  balance(model);
  for (const std::string& topic : model.topic_names())
    for (const Broker& broker : model.brokers) {
      const auto count_if = [&](auto predicate) {
        return static_cast<double>(std::ranges::count_if(model.partitions, [&](const Partition& partition) {
          return partition.id.topic == topic && predicate(partition);
        }));
      };
      EXPECT_NEAR(count_if([&](const Partition& partition) { return contains(partition.replicas, broker.id); }), 25,
                  2.5);
      EXPECT_NEAR(count_if([&](const Partition& partition) { return partition.leader == broker.id; }), 12.5, 1.5);
    }
  EXPECT_THAT(balance(model).moves, IsEmpty());
}

TEST(Plan, spreads_small_topics_exactly) {
  ModelForTest model(3);
  for (const int32_t broker : {1, 2, 3}) model.add(6, {broker}, 0);
  for (Partition& partition : model.partitions) partition.id.topic = std::to_string(partition.leader);
  balance(model);
  std::map<std::pair<std::string, int32_t>, int> counts;
  for (const Partition& partition : model.partitions) ++counts[{partition.id.topic, partition.leader}];
  EXPECT_THAT(counts, Each(::testing::Pair(::testing::_, 2)));
}

TEST(Plan, fills_a_new_broker_with_the_fewest_moves) {
  ModelForTest model(4);
  model.add(12, {1, 2, 3});
  EXPECT_EQ(balance(model).bytes(), 9 * gigabyte);
  EXPECT_THAT(model.loads(&BrokerLoad::replicas), Each(9));
  EXPECT_THAT(model.loads(&BrokerLoad::leaders), Each(3));
}

TEST(Plan, gives_a_new_broker_a_share_of_every_topic) {
  ModelForTest model(2);
  model.add(200, {1}, 0);
  std::map<std::string, int> moved;
  for (const Move& move : balance(model, {.tolerance = {0}}).moves) ++moved[move.partition.topic];
  for (const auto& [topic, count] : moved) EXPECT_NEAR(count, 25, 1) << topic;
  EXPECT_EQ(moved.size(), 4U);
}

TEST(Plan, swaps_replicas_if_only_sizes_or_traffic_differ) {
  ModelForTest sizes(2);
  sizes.add(4, {1}, 10 * gigabyte);
  sizes.add(4, {2}, gigabyte);
  EXPECT_EQ(balance(sizes).moves.size(), 4U);
  EXPECT_EQ(sizes.max_deviation(), 0);

  ModelForTest traffic(2);
  traffic.add(4, {1}, gigabyte, 5'000'000);
  traffic.add(4, {2}, gigabyte, 0);
  EXPECT_EQ(balance(traffic).moves.size(), 4U);
  EXPECT_EQ(traffic.max_deviation(), 0);
}

TEST(Plan, ignores_negligible_differences_and_indivisible_partitions) {
  ModelForTest model(2);
  model.add(4, {1}, 10'000, 1000);
  model.add(4, {2}, 0, 0);
  EXPECT_THAT(balance(model).moves, IsEmpty());
  model.add(1, {1}, 100 * gigabyte);
  EXPECT_THAT(balance(model).moves, IsEmpty());
}

TEST(Plan, passes_leadership_through_even_brokers_without_copying) {
  ModelForTest model(4);
  for (const BrokerIds& replicas : {BrokerIds{1, 2}, {1, 4}, {2, 3}, {4, 3}}) model.add(1, replicas);
  EXPECT_EQ(balance(model).bytes(), 0);
  EXPECT_THAT(model.loads(&BrokerLoad::leaders), Each(1));
}

TEST(Plan, separates_the_leaders_of_busy_partitions) {
  ModelForTest model(2);
  model.add(2, {1, 2}, gigabyte, 5'000'000);
  model.add(2, {2, 1}, gigabyte, 0);
  EXPECT_EQ(balance(model).bytes(), 0);
  EXPECT_NE(model.partitions[0].leader, model.partitions[1].leader);
}

TEST(Plan, racks_take_precedence_over_even_load) {
  ModelForTest model(4, 3);  // brokers 1 and 4 share a rack
  model.add(10, {1, 2, 3});
  model.add(2, {1, 4, 2});
  balance(model);
  EXPECT_THAT(model.loads(&BrokerLoad::replicas), ElementsAre(6, 12, 12, 6));
}

TEST(Plan, the_first_broker_with_a_rack_does_not_attract_every_partition) {
  ModelForTest model(4);
  model.broker(4).rack = "a";
  model.add(4, {1, 2});
  model.add(4, {3, 4});
  EXPECT_EQ(balance(model).bytes(), 0);
}

TEST(Plan, respects_cordoned_brokers_and_directories) {
  ModelForTest model(3);
  model.broker(2).disks[0].is_cordoned = true;
  model.broker(3).disks = {disk_with(0, "/cordoned"), disk_with(50, "/open")};
  model.broker(3).disks[0].is_cordoned = true;
  model.add(8, {1});
  model.add(1, {2});
  for (const Move& move : balance(model).moves) EXPECT_EQ(move.directories.at(0).path, "/open");
  EXPECT_THAT(model.loads(&BrokerLoad::replicas), ElementsAre(4, 1, 4));
}

TEST(Plan, fills_no_disk) {
  ModelForTest model(2);
  model.broker(2).disks = {disk_with(82)};
  model.add(20, {1});
  EXPECT_THAT(plan_balance(model, {.drained_brokers = {1}}).undrained.value().message, HasSubstr("beyond 85%"));
  EXPECT_EQ(balance(model).bytes(), 3 * gigabyte);
}

TEST(Plan, relieves_a_full_disk_preferably_within_its_broker) {
  ModelForTest model(2);
  model.broker(1).disks = {disk_with(92), disk_with(83, "/second")};
  model.broker(2).disks = {disk_with(20)};
  model.add(20, {1});
  model.add(20, {2});
  const Plan plan = balance(model);
  EXPECT_EQ(plan.bytes(), 7 * gigabyte);
  EXPECT_THAT(plan.warnings, IsEmpty());
  EXPECT_THAT(model.loads(&BrokerLoad::replicas), ElementsAre(15, 25));
}

TEST(Plan, reports_a_disk_that_cannot_be_relieved) {
  ModelForTest model(2);
  model.broker(1).disks = {disk_with(95)};
  model.add(2, {1, 2});
  EXPECT_THAT(balance(model).warnings.at(0).message, HasSubstr("/data on broker 1 is more than 90% full"));
}

TEST(Plan, drains_brokers_or_explains_why_not) {
  ModelForTest model(4, 3);
  model.add(6, {1, 2, 3});
  EXPECT_THAT(plan_balance(model, {.drained_brokers = {2, 3}}).undrained.value().message, HasSubstr("too few brokers"));
  EXPECT_EQ(balance(model, {.drained_brokers = {3}}).warnings.at(0).message, "6 partitions will span fewer racks");
  EXPECT_THAT(model.loads(&BrokerLoad::replicas), ElementsAre(6, 6, 0, 6));
  model.partitions[0].leader = -1;
  const Plan partial = plan_balance(model, {.drained_brokers = {4}});
  EXPECT_THAT(partial.undrained.value().message, HasSubstr("no leader"));
  EXPECT_EQ(partial.moves.size(), 5U);
}

TEST(Plan, replaces_a_lost_replica_on_a_broker_with_a_usable_disk) {
  ModelForTest model(6);
  model.broker(3).disks.clear();
  model.broker(4).disks = {disk_with(89)};
  model.broker(5).disks[0].is_cordoned = true;
  model.add(1, {1, 2});
  model.take_offline(0, 2);
  EXPECT_THAT(plan_balance(model, {}).moves, IsEmpty());
  const Move move = plan_balance(model, {.lost_replicas = {{model.partitions[0].id, 2}}}).moves.at(0);
  EXPECT_THAT(move.to, ElementsAre(1, 6));
  EXPECT_TRUE(move.is_urgent);
}

TEST(Plan, evens_out_the_rest_beside_a_lost_replica_that_has_nowhere_to_go) {
  ModelForTest model(2);
  model.add(4, {1, 2});
  model.take_offline(0, 2);
  model.take_offline(1, 2);
  const Plan plan = balance(model, {.lost_replicas = {{model.partitions[0].id, 2}}});
  EXPECT_THAT(plan.warnings.at(0).message, HasSubstr("cannot move t0000-0 off broker 2"));
  std::vector<int32_t> leaders;
  for (const Partition& partition : model.partitions) leaders.push_back(partition.leader);
  EXPECT_THAT(leaders, ElementsAre(1, 1, 2, 2));
}

TEST(Plan, moves_an_offline_replica_off_its_full_disk_once) {
  ModelForTest model(3);
  model.broker(2).disks = {disk_with(100), disk_with(0, "/second")};
  model.add(1, {1, 2}, 20 * gigabyte);
  model.partitions[0].offline = {2};
  EXPECT_EQ(plan_balance(model, {}).moves.at(0).directories.at(0).path, "/second");
  const Plan plan = plan_balance(model, {.lost_replicas = {{model.partitions[0].id, 2}}});
  EXPECT_THAT(plan.moves.at(0).to, ElementsAre(1, 3));
  EXPECT_THAT(plan.warnings, IsEmpty());
}

TEST(Plan, moves_pinned_partitions_only_if_it_must) {
  ModelForTest model(2);
  model.add(2, {1});
  Goals goals{.pinned = {model.partitions[0].id, model.partitions[1].id}};
  EXPECT_THAT(balance(model, goals).moves, IsEmpty());
  goals.drained_brokers = {1};
  EXPECT_EQ(balance(model, goals).moves.size(), 2U);
}

TEST(Plan, random_plans_are_safe_and_stable) {
  for (int seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    ModelForTest model = random_model(shapes[static_cast<size_t>(seed) % std::size(shapes)], 6 + seed % 5,
                                      1 + seed % 60, static_cast<uint64_t>(seed));
    for (const Move& move : balance(model).moves) {
      EXPECT_EQ(std::set(move.to.begin(), move.to.end()).size(), move.from.size());
      EXPECT_GE(racks_of(model, move.to), racks_of(model, move.from));
      EXPECT_EQ(move.directories.size(), without(move.to, move.from).size());
    }
    EXPECT_THAT(balance(model).moves, IsEmpty());
  }
}

TEST(Plan, large_clusters_end_even_near_the_lower_bound) {
  for (const Shape& shape : shapes) {
    // plan_bench.cc runs every shape at full size.
    ModelForTest model = random_model(shape, 100, shape.empty_percent == 10 ? 100'000 : 20'000);
    const double lower_bound = model.lower_bound_bytes();
    EXPECT_LE(static_cast<double>(balance(model).bytes()), 1.2 * lower_bound) << shape.name;
    EXPECT_LE(model.max_deviation(), 0.1) << shape.name;
  }
}

TEST(Health, does_not_wait_for_replicas_that_cannot_catch_up) {
  ModelForTest model(2);
  model.add(2, {1, 2});
  model.take_offline(0, 2);
  EXPECT_FALSE(find_health_problem(model, {}));
  model.partitions[1].isr = {};
  model.partitions[1].leader = -1;
  EXPECT_FALSE(find_health_problem(model, {}));
}

TEST(Health, only_replicas_that_stay_must_be_in_sync) {
  ModelForTest model(3);
  model.add(1, {1, 2, 3});
  model.partitions[0].isr = {1, 2};
  EXPECT_THAT(find_health_problem(model, {}).value().message, HasSubstr("broker 3 is out of sync"));
  EXPECT_FALSE(find_health_problem(model, {.drained_brokers = {3}}));
  model.partitions[0].adding = {3};
  EXPECT_FALSE(find_health_problem(model, {}));
  model.broker(2).state = Broker::State::down;
  EXPECT_EQ(find_health_problem(model, {}).value().message, "broker 2 is down");
}

}  // namespace
}  // namespace moldau::balancer
