#include "quorum/metadata_state.h"

#include <gtest/gtest.h>

#include "raft/metadata_batch.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"

namespace moldau::quorum {
namespace {

using runtime::task;

task<std::unique_ptr<MetadataState>> open(runtime::Environment& environment) {
  MetadataStateOptions options;
  options.log.environment = &environment;
  options.log.health = std::make_shared<storage::DirectoryHealth>("/data");
  options.log.directory = "/data/__cluster_metadata-0";
  options.steps = {.show = [](const auto&) { return runtime::ready(); },
                   .apply = [](const auto&) { return runtime::ready(); }};
  auto opened = co_await MetadataState::open(std::move(options));
  MOLDAU_ASSERT_MSG(opened.has_value(), opened ? "" : opened.error().c_str());
  EXPECT_TRUE(co_await (*opened)->begin());
  co_return std::move(*opened);
}

task<void> append_topic(MetadataState& state, std::string name, LeaderEpoch epoch) {
  protocol::TopicRecord record;
  record.topic_id = Uuid{1, name[0]};
  record.name = std::move(name);
  const std::vector<Bytes> values{metadata::encode_record({record, 0})};
  const Bytes batch = raft::write_data_batch(state.history().end(), epoch, 0, values);
  EXPECT_TRUE(co_await state.append(batch, epoch, true));
}

// The leader of the quorum may still take back what it has sent.
task<void> commit_step_by_step(runtime::Environment& environment, bool& done) {
  const auto opened = co_await open(environment);
  MetadataState& state = *opened;
  for (const char* name : {"first", "second"}) co_await append_topic(state, name, LeaderEpoch(1));
  EXPECT_TRUE(state.replay_all());
  EXPECT_TRUE(state.commit(Offset(0)));
  EXPECT_EQ(state.image()->find_topic("first"), nullptr);
  EXPECT_TRUE(state.commit(Offset(1)));
  EXPECT_NE(state.image()->find_topic("first"), nullptr);
  EXPECT_EQ(state.image()->find_topic("second"), nullptr);
  co_await state.stop();
  done = true;
}

// A leader decides on what it has appended. If another one is elected before that is committed, it counts for nothing.
task<void> take_back_a_decision(runtime::Environment& environment, bool& done) {
  const auto opened = co_await open(environment);
  MetadataState& state = *opened;
  for (const char* name : {"kept", "lost"}) co_await append_topic(state, name, LeaderEpoch(1));
  EXPECT_TRUE(state.replay_all());
  EXPECT_TRUE(co_await state.truncate({LeaderEpoch(1), Offset(1)}));
  co_await append_topic(state, "new", LeaderEpoch(2));
  EXPECT_TRUE(state.commit(state.history().end()));
  EXPECT_NE(state.image()->find_topic("kept"), nullptr);
  EXPECT_EQ(state.image()->find_topic("lost"), nullptr);
  EXPECT_NE(state.image()->find_topic("new"), nullptr);
  co_await state.stop();
  done = true;
}

void run(task<void> (*story)(runtime::Environment&, bool&)) {
  runtime::simulated::World world(1);
  bool done = false;
  world.boot(world.add_node("node"), [&](runtime::Environment& environment) { return story(environment, done); });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000));
}

TEST(MetadataState, shows_nothing_that_is_not_committed) { run(commit_step_by_step); }
TEST(MetadataState, forgets_decisions_that_another_leader_takes_back) { run(take_back_a_decision); }

}  // namespace
}  // namespace moldau::quorum
