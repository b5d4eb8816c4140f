#include "quorum/metadata_state.h"

#include <gtest/gtest.h>

#include "quorum/metadata_fetch_handler.h"
#include "quorum/raft/metadata_batch.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"

namespace moldau::quorum {
namespace {

using runtime::task;

MetadataStateOptions make_options(runtime::Environment& environment) {
  MetadataStateOptions options;
  options.log.environment = &environment;
  options.log.health = std::make_shared<storage::DirectoryHealth>("/data");
  options.log.directory = "/data/__cluster_metadata-0";
  options.steps = {.make_visible = [](const auto&) { return runtime::ready(); },
                   .apply = [](const auto&) { return runtime::ready(); }};
  static const metadata::ConfigMap no_settings;
  controller::ControllerOptions& controller = options.controller.emplace();
  controller.config.static_config = &no_settings;
  controller.random_uuid = [] { return Uuid{}; };
  controller.random = [] { return uint64_t{0}; };
  options.has_peers = true;
  return options;
}

task<std::unique_ptr<MetadataState>> open(runtime::Environment& environment) {
  EXPECT_TRUE(co_await environment.files().create_directory("/data"));
  auto opened = co_await MetadataState::open(make_options(environment));
  MOLDAU_ASSERT_MSG(opened.has_value(), opened ? "" : opened.error().message.c_str());
  EXPECT_TRUE(co_await (*opened)->open_for_writing());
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

// Records above the high watermark may still be truncated.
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

// A leader replays its records before they are committed. Their effects must be discarded if the records are truncated
// after a leader change.
task<void> truncate_replayed_record(runtime::Environment& environment, bool& done) {
  const auto opened = co_await open(environment);
  MetadataState& state = *opened;
  for (const char* name : {"kept", "lost"}) co_await append_topic(state, name, LeaderEpoch(1));
  EXPECT_TRUE(state.replay_all());
  EXPECT_TRUE(co_await state.truncate({LeaderEpoch(1), Offset(1)}, LeaderEpoch(2)));
  co_await append_topic(state, "new", LeaderEpoch(2));
  EXPECT_TRUE(state.commit(state.history().end()));
  EXPECT_NE(state.image()->find_topic("kept"), nullptr);
  EXPECT_EQ(state.image()->find_topic("lost"), nullptr);
  EXPECT_NE(state.image()->find_topic("new"), nullptr);
  co_await state.stop();
  done = true;
}

constexpr auto first_metadata_segment = "/data/__cluster_metadata-0/00000000000000000000.log";

// Writes three committed batches in epochs 1, 3 and 3, and a vote in epoch 4. Returns the size of one batch.
task<size_t> write_three_batches(runtime::Environment& environment) {
  const auto state = co_await open(environment);
  EXPECT_TRUE(co_await state->save_quorum_state({.leader_epoch = 4, .voted_id = 2}));
  co_await append_topic(*state, "a", LeaderEpoch(1));
  for (const char* name : {"b", "c"}) co_await append_topic(*state, name, LeaderEpoch(3));
  EXPECT_TRUE(state->commit(Offset(3)));
  co_await state->stop();
  co_return (co_await environment.files().status(first_metadata_segment))->size_bytes / 3;
}

task<void> change_file(runtime::Environment& environment, std::string path, std::function<void(Bytes&)> change) {
  Bytes bytes = (co_await runtime::read_file(environment.files(), path)).value();
  change(bytes);
  EXPECT_TRUE(co_await runtime::write_file_atomically(environment.files(), path, std::move(bytes)));
}

task<void> lose_a_whole_batch(runtime::Environment& environment, bool& done) {
  const size_t batch_bytes = co_await write_three_batches(environment);
  co_await change_file(environment, first_metadata_segment, [=](Bytes& bytes) { bytes.resize(2 * batch_bytes); });
  const auto opened = co_await MetadataState::open(make_options(environment));
  EXPECT_TRUE(!opened && opened.error().is_corruption);
  done = true;
}

task<void> corrupt_batch_epoch(runtime::Environment& environment, bool& done) {
  const size_t batch_bytes = co_await write_three_batches(environment);
  co_await change_file(environment, first_metadata_segment,
                       [=](Bytes& bytes) { bytes.at(batch_bytes + 15) = std::byte{2}; });
  const auto opened = co_await MetadataState::open(make_options(environment));
  EXPECT_TRUE(!opened && opened.error().is_corruption);
  done = true;
}

task<void> run_out_of_descriptors(runtime::Environment& environment, bool& done) {
  co_await write_three_batches(environment);
  static_cast<runtime::simulated::SimulatedEnvironment&>(environment).node().disk_faults.emfile_error = 1;
  const auto opened = co_await MetadataState::open(make_options(environment));
  EXPECT_TRUE(!opened && !opened.error().is_corruption && opened.error().message.contains("ulimit"));
  done = true;
}

task<void> read_newer_snapshot(runtime::Environment& environment, bool& done) {
  const raft::SnapshotId id{Offset(3), LeaderEpoch(3)};
  co_await write_three_batches(environment);
  raft::Snapshot snapshot;
  snapshot.records.push_back({std::byte{1}, std::byte{120}, std::byte{0}, std::byte{0}});  // record type 120
  EXPECT_TRUE(co_await runtime::write_file_atomically(environment.files(),
                                                      "/data/__cluster_metadata-0/" + raft::snapshot_file_name(id),
                                                      raft::write_snapshot(snapshot, id, 0)));
  const auto opened = co_await MetadataState::open(make_options(environment));
  EXPECT_TRUE(!opened && !opened.error().is_corruption && opened.error().message.contains("newer"));
  done = true;
}

task<void> roll_back_quorum_state(runtime::Environment& environment, bool& done) {
  co_await write_three_batches(environment);
  co_await change_file(environment, "/data/__cluster_metadata-0/quorum-state",
                       [](Bytes& bytes) { bytes = to_bytes(raft::write_quorum_state({.leader_epoch = 3})); });
  const auto state = co_await open(environment);
  EXPECT_EQ(state->saved_quorum_state()->voted_id, 2);
  co_await state->stop();
  done = true;
}

task<void> follow_corrupt_leader(runtime::Environment& environment, bool& done) {
  co_await write_three_batches(environment);
  const auto state = co_await open(environment);
  const auto is_rejected = [](const result<void, AppendFailure>& outcome) {
    return !outcome && outcome.error().is_retriable;
  };
  EXPECT_TRUE(is_rejected(co_await state->truncate({LeaderEpoch(1), Offset(1)}, LeaderEpoch(5))));
  const std::vector<Bytes> values{metadata::encode_record({protocol::NoOpRecord{}, 0})};
  const Bytes next = raft::write_data_batch(Offset(3), LeaderEpoch(5), 0, values);
  for (const size_t byte : {size_t{7}, size_t{14}, size_t{16}, next.size() - 1}) {
    Bytes batch = next;
    batch.at(byte) ^= std::byte{1};
    EXPECT_TRUE(is_rejected(co_await state->append(batch, LeaderEpoch(5), true))) << byte;
  }
  EXPECT_EQ(state->log().end(), Offset(3));
  co_await state->stop();
  done = true;
}

task<void> fetch_from_leader_elect(runtime::Environment& environment, bool& done) {
  co_await write_three_batches(environment);
  const auto state = co_await open(environment);
  raft::Quorum quorum = raft::Quorum::open({.elections = {.self = {1, {}}}, .static_voters = {{1, {}, {}}}},
                                           state->history(), std::nullopt)
                            .value();
  quorum.elections().tick(0);
  MetadataFetchHandler handler(state->log(), quorum, "", environment, [] {});
  const raft::Observer follower({.node_id = 2, .bootstrap_servers = {{1, "node", 9093}}}, quorum.epoch());
  const MetadataFetchContext context{.version = 18, .is_disconnected = std::make_shared<std::atomic<bool>>(false)};
  EXPECT_EQ((co_await handler.fetch(follower.make_fetch_request({}), context)).file, nullptr);
  EXPECT_TRUE(co_await state->append(quorum.begin_epoch(0), quorum.epoch(), true));
  EXPECT_NE((co_await handler.fetch(follower.make_fetch_request({}), context)).file, nullptr);
  co_await state->stop();
  done = true;
}

// A broker may wait for the downgrade of one of Kafka's features (server/startup/registration.h).
struct UnknownFeature {
  bool is_controller;
  const char* name;
  bool is_refused;

  [[nodiscard]] MetadataStateOptions options(runtime::Environment& environment) const {
    MetadataStateOptions made = make_options(environment);
    if (!is_controller) made.controller.reset();
    return made;
  }
  [[nodiscard]] std::vector<Bytes> records(int16_t level = 9) const {
    return {metadata::encode_record({protocol::FeatureLevelRecord{.name = name, .feature_level = level}, 0})};
  }
  [[nodiscard]] Bytes batch(Offset offset, int16_t level = 9) const {
    return raft::write_data_batch(offset, LeaderEpoch(3), 0, records(level));
  }
  [[nodiscard]] Bytes snapshot(raft::SnapshotId id) const {
    raft::Snapshot contents;
    contents.records = records();
    return raft::write_snapshot(contents, id, 0);
  }
  void expect_verdict(const auto& outcome) const {
    EXPECT_EQ(!outcome, is_refused) << name << " " << is_controller;
    if (!outcome) EXPECT_TRUE(outcome.error().message.contains(name)) << outcome.error().message;
  }
};
constexpr UnknownFeature unknown_features[] = {{true, "moldau.version", true},
                                               {false, "moldau.version", true},
                                               {true, "share.version", true},
                                               {false, "share.version", false}};

task<void> fetch_unknown_features(runtime::Environment& environment, bool& done) {
  for (const UnknownFeature& feature : unknown_features) {
    co_await write_three_batches(environment);
    const auto state = (co_await MetadataState::open(feature.options(environment))).value();
    EXPECT_TRUE(co_await state->open_for_writing());
    const auto appended = co_await state->append(feature.batch(Offset(3)), LeaderEpoch(4), true);
    const raft::SnapshotId id{Offset(10), LeaderEpoch(4)};
    const auto installed = co_await state->install_snapshot(id, feature.snapshot(id), LeaderEpoch(4));
    for (const auto& outcome : {appended, installed}) {
      feature.expect_verdict(outcome);
      EXPECT_TRUE(outcome || !outcome.error().is_retriable);
    }
    EXPECT_EQ(state->log().end(), Offset(feature.is_refused ? 3 : 10));
    co_await state->stop();
    EXPECT_TRUE(co_await runtime::remove_tree(environment.files(), "/data"));
  }
  done = true;
}

task<void> open_with_unknown_features(runtime::Environment& environment, bool& done) {
  const auto add_to_log = [&](Bytes batch) {
    return change_file(environment, first_metadata_segment,
                       [batch](Bytes& bytes) { bytes.insert(bytes.end(), batch.begin(), batch.end()); });
  };
  for (const UnknownFeature& feature : unknown_features) {
    co_await write_three_batches(environment);
    co_await add_to_log(feature.batch(Offset(3)));
    const auto from_log = co_await MetadataState::open(feature.options(environment));
    co_await add_to_log(feature.batch(Offset(4), 0));
    EXPECT_TRUE(co_await MetadataState::open(feature.options(environment))) << "only the last level counts";
    const raft::SnapshotId id{Offset(5), LeaderEpoch(3)};
    EXPECT_TRUE(co_await runtime::write_file_atomically(
        environment.files(), "/data/__cluster_metadata-0/" + raft::snapshot_file_name(id), feature.snapshot(id)));
    const auto from_snapshot = co_await MetadataState::open(feature.options(environment));
    for (const auto* opened : {&from_log, &from_snapshot}) {
      feature.expect_verdict(*opened);
      EXPECT_TRUE(*opened || !opened->error().is_corruption);
    }
    EXPECT_TRUE(co_await runtime::remove_tree(environment.files(), "/data"));
  }
  done = true;
}

void run(task<void> (*scenario)(runtime::Environment&, bool&)) {
  runtime::simulated::World world(1);
  bool done = false;
  world.boot(world.add_node("node"), [&](runtime::Environment& environment) { return scenario(environment, done); });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000));
}

TEST(MetadataState, image_excludes_uncommitted_records) { run(commit_step_by_step); }
TEST(MetadataState, truncation_discards_replayed_records) { run(truncate_replayed_record); }
TEST(MetadataState, fetches_are_not_served_before_leader_begins_epoch) { run(fetch_from_leader_elect); }
TEST(MetadataState, detects_loss_of_whole_batch) { run(lose_a_whole_batch); }
TEST(MetadataState, detects_corrupt_batch_epoch) { run(corrupt_batch_epoch); }
TEST(MetadataState, a_lack_of_descriptors_is_not_corruption) { run(run_out_of_descriptors); }
TEST(MetadataState, a_newer_record_is_not_corruption) { run(read_newer_snapshot); }
TEST(MetadataState, unknown_feature_level_is_not_fetched) { run(fetch_unknown_features); }
TEST(MetadataState, unknown_feature_level_stops_the_start) { run(open_with_unknown_features); }
TEST(MetadataState, recovers_vote_missing_from_quorum_state) { run(roll_back_quorum_state); }
TEST(MetadataState, rejects_truncation_of_committed_records_and_survives_corrupt_leader) { run(follow_corrupt_leader); }

}  // namespace
}  // namespace moldau::quorum
