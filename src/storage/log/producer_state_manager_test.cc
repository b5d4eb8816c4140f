#include "storage/log/producer_state_manager.h"

#include <gtest/gtest.h>

#include "storage/memory_world_for_test.h"
#include "storage/open_files.h"

namespace moldau::storage::test {
namespace {

// Fixture for the producer state of a log without segments. Snapshots are stored in /data/t-0.
struct ProducerStateManagerWorld {
  MemoryEnvironment environment;
  OpenFiles open_files{environment.disk, 16};
  LogOptions options;
  SegmentMap segments;
  runtime::Mutex mutex;
  runtime::Mutex::Guard lock = now(mutex.lock());

  ProducerStateManagerWorld() {
    options.environment = &environment;
    options.open_files = &open_files;
    options.health = std::make_shared<DirectoryHealth>("/data");
    options.directory = "/data/t-0";
  }
  [[nodiscard]] std::vector<std::string> files() const {
    std::vector<std::string> names;
    for (const auto& [path, node] : environment.disk.files) names.push_back(path.substr(path.rfind('/') + 1));
    return names;
  }
};

// Applies a single-record batch at the state's end offset.
void produce(ProducerState& state, int64_t producer) {
  const Offset offset = state.end_offset();
  ProducerAppend append = state.prepare(ProducerId(producer), AppendOrigin::client);
  ASSERT_TRUE(append.append_data(ProducerEpoch(0), 0, 0, MemoryEnvironment::first_clock_ms, offset, offset, false));
  state.apply(append);
  state.set_end_offset(offset + 1);
}

TEST(ProducerStateManager, snapshot_restores_state_at_startup) {
  ProducerStateManagerWorld world;
  ProducerStateManager before(world.options, world.segments);
  produce(before, 7);
  ASSERT_TRUE(now(before.write_snapshot(world.lock, true)));
  EXPECT_EQ(world.files(), std::vector<std::string>{"00000000000000000001.snapshot"});
  ProducerStateManager after(world.options, world.segments);
  after.register_snapshot(Offset(1));
  ASSERT_TRUE(now(after.load_snapshot(world.lock, Offset(0))));
  EXPECT_NE(after.find(ProducerId(7)), nullptr);
  EXPECT_EQ(after.end_offset(), Offset(1));
}

TEST(ProducerStateManager, unreadable_snapshot_falls_back_to_previous_one) {
  ProducerStateManagerWorld world;
  ProducerStateManager before(world.options, world.segments);
  for (const int64_t producer : {7, 8}) {
    produce(before, producer);
    ASSERT_TRUE(now(before.write_snapshot(world.lock, true)));
  }
  world.environment.disk.bytes_of("/data/t-0/00000000000000000002.snapshot").back() ^= std::byte{1};
  ProducerStateManager after(world.options, world.segments);
  after.register_snapshot(Offset(1));
  after.register_snapshot(Offset(2));
  ASSERT_TRUE(now(after.load_snapshot(world.lock, Offset(0))));
  EXPECT_NE(after.find(ProducerId(7)), nullptr);
  EXPECT_EQ(after.find(ProducerId(8)), nullptr);
  EXPECT_EQ(world.files(), std::vector<std::string>{"00000000000000000001.snapshot"});
}

TEST(ProducerStateManager, interim_snapshot_is_deleted_when_next_is_written) {
  ProducerStateManagerWorld world;
  ProducerStateManager manager(world.options, world.segments);
  for (const int64_t producer : {7, 8}) {
    produce(manager, producer);
    now(manager.write_interim_snapshot(world.lock));
  }
  EXPECT_EQ(world.files(), std::vector<std::string>{"00000000000000000002.snapshot"});
}

TEST(ProducerStateManager, full_truncation_drops_producers_and_snapshots) {
  ProducerStateManagerWorld world;
  ProducerStateManager manager(world.options, world.segments);
  produce(manager, 7);
  ASSERT_TRUE(now(manager.write_snapshot(world.lock, true)));
  ASSERT_TRUE(now(manager.truncate_fully_and_start_at(world.lock, Offset(100))));
  EXPECT_TRUE(manager.is_empty());
  EXPECT_EQ(manager.end_offset(), Offset(100));
  EXPECT_EQ(world.files(), std::vector<std::string>());
}

}  // namespace
}  // namespace moldau::storage::test
