#include <gtest/gtest.h>

#include "quorum/raft/format.h"
#include "quorum/raft/kafka_metadata_for_test.h"
#include "quorum/raft/metadata_batch.h"
#include "quorum/raft/quorum_state.h"
#include "quorum/raft/snapshot_file.h"

namespace moldau::raft {
namespace {

TEST(MetadataBatch, kafka_batches_round_trip_byte_for_byte) {
  for (const std::string directory : {"clean", "killed", "restarted"}) {
    const std::string file = read_test_vector(directory + "/" + first_segment);
    const auto parsed = read_batches(as_bytes(file));
    ASSERT_TRUE(parsed) << parsed.error();
    EXPECT_EQ(parsed->valid_bytes, file.size());
    Bytes rewritten;
    for (const MetadataBatch& batch : parsed->batches) {
      const Bytes bytes = batch.is_control
                              ? write_control_batch(batch.base_offset, batch.epoch, batch.timestamp_ms, batch.control)
                              : write_data_batch(batch.base_offset, batch.epoch, batch.timestamp_ms, batch.data);
      rewritten.insert(rewritten.end(), bytes.begin(), bytes.end());
    }
    EXPECT_EQ(to_hex(rewritten), to_hex(as_bytes(file))) << directory;
  }
}

TEST(MetadataBatch, torn_tail_ends_log_and_corruption_is_an_error) {
  const std::string file = read_test_vector(std::string("clean/") + first_segment);
  const auto torn = read_batches(as_bytes(file).first(file.size() - 5));
  ASSERT_TRUE(torn);
  EXPECT_LT(torn->valid_bytes, file.size() - 5);
  for (const size_t position : {17UZ, 61UZ, 100UZ}) {
    std::string corrupted = file;
    corrupted[position] = static_cast<char>(corrupted[position] ^ 0x10);
    const auto parsed = read_batches(as_bytes(corrupted));
    ASSERT_FALSE(parsed) << position;
    EXPECT_NE(parsed.error().find("position 0"), std::string::npos) << parsed.error();
  }
}

TEST(SnapshotFile, names_round_trip) {
  EXPECT_EQ(snapshot_file_name({Offset(258), LeaderEpoch(1)}), "00000000000000000258-0000000001.checkpoint");
  EXPECT_EQ(parse_snapshot_file_name("00000000000000000258-0000000001.checkpoint"),
            (SnapshotId{Offset(258), LeaderEpoch(1)}));
  for (const auto* other : {"00000000000000000258-0000000001.checkpoint.part", "bootstrap.checkpoint",
                            "00000000000000000258-0000000001.checkpoint.deleted",
                            "0000000000000000025x-0000000001.checkpoint", "00000000000000000000.log", ""})
    EXPECT_FALSE(parse_snapshot_file_name(other)) << other;
}

TEST(SnapshotFile, kafka_snapshot_round_trips_except_for_timestamps) {
  const std::string name = "00000000000000000258-0000000001.checkpoint";
  const std::string file = read_test_vector("clean/" + name);
  const Snapshot snapshot = snapshot_of("clean/" + name);
  EXPECT_EQ(snapshot.kraft_version, 1);
  ASSERT_TRUE(snapshot.voters);
  EXPECT_EQ(snapshot.voters->front().endpoints, (std::vector<VoterEndpoint>{{"CONTROLLER", "127.0.0.1", 21011}}));
  EXPECT_EQ(snapshot.records.size(), 147U);
  const Bytes rewritten = write_snapshot(snapshot, *parse_snapshot_file_name(name), 5);
  EXPECT_EQ(rewritten.size(), file.size());
  const auto parsed = read_snapshot(rewritten);
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->records, snapshot.records);
  EXPECT_EQ(parsed->voters, snapshot.voters);
}

TEST(SnapshotFile, a_missing_footer_is_an_error) {
  const std::string file = read_test_vector("clean/00000000000000000258-0000000001.checkpoint");
  EXPECT_FALSE(read_snapshot(as_bytes(file).first(file.size() - 75)));
  EXPECT_FALSE(read_snapshot(as_bytes(file).first(file.size() - 1)));
  EXPECT_FALSE(read_snapshot({}));
}

TEST(SnapshotFile, splits_records_into_batches_that_fit_kafkas_buffer) {
  Snapshot snapshot;
  snapshot.records.assign(3000, Bytes(1000));
  const Bytes bytes = write_snapshot(snapshot, {Offset(9), LeaderEpoch(2)}, 1);
  const auto batches = read_batches(bytes);
  ASSERT_TRUE(batches);
  EXPECT_GT(batches->batches.size(), 4U);
  for (const MetadataBatch& batch : batches->batches) EXPECT_LT(batch.size_bytes, 2U * 1024 * 1024);
  EXPECT_EQ(read_snapshot(bytes)->records.size(), 3000U);
}

// --- quorum-state and meta.properties -------------------------------------------------------------------------------

TEST(QuorumState, kafkas_file_round_trips_byte_for_byte) {
  const std::string file = read_test_vector("restarted/quorum-state");
  const auto state = read_quorum_state(file);
  ASSERT_TRUE(state) << state.error();
  EXPECT_EQ(state->leader_epoch, 4);
  EXPECT_EQ(write_quorum_state(*state), file);
}

TEST(QuorumState, version_0_has_static_voters) {
  const std::string file = R"({"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,)"
                           R"("currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0})";
  const auto state = read_quorum_state(file);
  ASSERT_TRUE(state) << state.error();
  EXPECT_EQ(state->current_voters, (std::vector<int32_t>{1, 2}));
  EXPECT_EQ(write_quorum_state(*state), file);
}

TEST(QuorumState, invalid_files_are_errors) {
  const std::string good = read_test_vector("clean/quorum-state");
  for (size_t length = 0; length < good.size(); ++length)
    EXPECT_FALSE(read_quorum_state(good.substr(0, length))) << length;
  EXPECT_FALSE(read_quorum_state(std::string(10'000, '[')));
  EXPECT_FALSE(read_quorum_state(R"({"leaderId":1,"leaderEpoch":2,"votedId":-1,"data_version":2})"));
}

TEST(MetaProperties, kafkas_file_round_trips_byte_for_byte) {
  const std::string file = read_test_vector("clean/meta.properties");
  const auto properties = read_meta_properties(file);
  ASSERT_TRUE(properties) << properties.error();
  EXPECT_EQ(properties->cluster_id, "TW9sZGF1VmVjdG9yc0FBQQ");
  EXPECT_EQ(properties->node_id, 1);
  EXPECT_EQ(properties->directory_id, id("dAVqiGcSSbiKWLh_J-aRtw"));
  EXPECT_EQ(write_meta_properties(*properties, "Sun Nov 22 14:26:15 UTC 2026"), file);
}

TEST(MetaProperties, unsupported_version_is_rejected) {
  EXPECT_FALSE(read_meta_properties("version=0\nbroker.id=1\ncluster.id=x\n"));
  EXPECT_FALSE(read_meta_properties("version=2\nnode.id=1\ncluster.id=x\n"));
  EXPECT_FALSE(read_meta_properties("version=1\nnode.id=1\n"));
}

}  // namespace
}  // namespace moldau::raft
