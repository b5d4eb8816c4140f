#include "controller/broker_topics.h"

#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

TEST(BrokerTopics, incremental_updates_match_a_full_rebuild) {
  World world(4);
  world.create("a", 5, 3);
  world.create("b", 2, 2);
  world.shut_down(2);
  world.create("c", 3, 1);
  protocol::DeleteTopicsRequest deletion;
  deletion.topic_names = {"a"};
  world.send(deletion, 5);
  protocol::AlterPartitionReassignmentsRequest move;
  auto& topic = move.topics.emplace_back();
  topic.name = "c";
  topic.partitions.emplace_back().replicas = ids({3, 4});
  world.send(move);
  world.shut_down(1);

  metadata::MetadataLoader loader;
  BrokerTopics incremental(*loader.image());
  for (size_t i = 0; i < world.log.size(); ++i) {
    const metadata::MetadataImagePtr before = loader.image();
    const auto published = loader.load(std::span(&world.log[i], 1), Offset(static_cast<int64_t>(i)), LeaderEpoch(1), 0);
    ASSERT_TRUE(published);
    if (*published) incremental.update(*before, **published);
    EXPECT_EQ(incremental, BrokerTopics(*loader.image()))
        << "record " << i << ", " << metadata::record_name(world.log[i]);
  }
  EXPECT_TRUE(incremental.led_by(1).empty());
  EXPECT_FALSE(incremental.led_by(3).empty());
  EXPECT_FALSE(incremental.with_replicas_on(1).empty());
  EXPECT_FALSE(incremental.led_by(metadata::no_leader).empty()) << "broker 1 had the only replica of a partition";
}

}  // namespace
}  // namespace moldau::controller::test
