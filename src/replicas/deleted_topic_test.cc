// Deleting a topic with many partitions: clients do not wait for the file operations, and directory syncs are batched.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {
namespace {

constexpr int32_t partitions = 100;

// Counts of operations on the log directories.
struct OperationCounts {
  int renames = 0;  // directory renames of deleted partitions
  int syncs = 0;
};

void count_operations(Machine& machine, OperationCounts& counts) {
  machine.world.set_trace_sink([&counts](const std::string& line) {
    if (line.contains(" rename ") && line.contains("-delete")) ++counts.renames;
    if (line.contains(" sync directory /a ") || line.contains(" sync directory /b ")) ++counts.syncs;
  });
}

TEST(DeletedTopic, disappears_before_its_directories_are_renamed) {
  Machine machine;
  OperationCounts counts;
  count_operations(machine, counts);
  machine.run(
      [&counts](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", partitions);
        co_await delete_topic(broker, "t");
        EXPECT_LT(counts.renames, partitions);
        EXPECT_EQ(co_await produce(broker, "t", 0, "value"), ErrorCode::unknown_topic_or_partition);
        // A new topic with the same name must wait for the renames.
        co_await create(broker, "t", partitions);
        EXPECT_EQ(counts.renames, partitions);
        for (int32_t i = 0; i < partitions; ++i) EXPECT_NE(find(broker, "t", i), nullptr);
      },
      two_directories_without_sleep);
  machine.world.set_trace_sink(nullptr);
}

TEST(DeletedTopic, batches_directory_syncs) {
  Machine machine;
  OperationCounts counts;
  count_operations(machine, counts);
  machine.run(
      [&counts](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", partitions);
        counts = {};
        co_await delete_topic(broker, "t");
        co_await runtime::sleep_ms(3000);
        EXPECT_EQ(counts.renames, partitions);
        EXPECT_GT(counts.syncs, 0);
        EXPECT_LT(counts.syncs, 20);
      },
      two_directories_without_sleep);
  machine.world.set_trace_sink(nullptr);
}

}  // namespace
}  // namespace moldau::replicas
