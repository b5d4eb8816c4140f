#include "quorum/raft/quorum.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "quorum/raft/kafka_metadata_for_test.h"
#include "quorum/raft/metadata_batch.h"

namespace moldau::raft {
namespace {

QuorumOptions options_for(std::string_view directory, uint16_t port) {
  QuorumOptions options;
  options.elections.self = {1, id(directory)};
  options.endpoints = {{"CONTROLLER", "127.0.0.1", port}};
  return options;
}

// A Quorum together with the LogHistory that it refers to.
struct TestVoter {
  std::unique_ptr<LogHistory> history;
  std::optional<Quorum> quorum;

  [[nodiscard]] Offset end() const { return history->end(); }
  MetadataBatch become_leader(int64_t now_ms = 9) {
    quorum->elections().tick(now_ms);
    EXPECT_EQ(quorum->elections().role(), Elections::Role::leader);
    epoch_start_batch = quorum->begin_epoch(now_ms);
    return read_batches(epoch_start_batch)->batches.at(0);
  }
  Bytes epoch_start_batch;
};

result<TestVoter, std::string> open(const QuorumOptions& options, const std::optional<QuorumState>& state,
                                    const Snapshot* snapshot, SnapshotId snapshot_id = {}, std::string_view log = {},
                                    SnapshotPolicy policy = {}) {
  MOLDAU_TRY(LogHistory history, LogHistory::open(policy, snapshot, snapshot_id));
  TestVoter node{std::make_unique<LogHistory>(std::move(history)), std::nullopt, {}};
  const auto parsed = read_batches(as_bytes(log));
  for (const MetadataBatch& batch : parsed->batches) MOLDAU_CHECK(node.history->append(batch));
  MOLDAU_TRY(Quorum quorum, Quorum::open(options, *node.history, state));
  node.quorum.emplace(std::move(quorum));
  return node;
}

TestVoter open_restarted_voter(uint16_t port = 31100) {
  const Snapshot first = snapshot_of(std::string("restarted/") + bootstrap_snapshot_name);
  auto node =
      open(options_for("TW9sZGF1RGlyZWN0b3JAAA", port), *read_quorum_state(read_test_vector("restarted/quorum-state")),
           &first, {}, read_test_vector(std::string("restarted/") + first_segment));
  EXPECT_TRUE(node);
  return std::move(*node);
}

TEST(Quorum, the_first_epoch_starts_with_the_same_records_as_in_kafka) {
  const Snapshot first = snapshot_of(std::string("restarted/") + bootstrap_snapshot_name);
  auto node = open(options_for("TW9sZGF1RGlyZWN0b3JAAA", 31100), std::nullopt, &first);
  ASSERT_TRUE(node) << node.error();
  const std::string log = read_test_vector(std::string("restarted/") + first_segment);
  const auto kafka_batches = read_batches(as_bytes(log));
  (void)node->become_leader(kafka_batches->batches[0].timestamp_ms);
  EXPECT_EQ(to_hex(node->epoch_start_batch), to_hex(as_bytes(log).first(kafka_batches->batches[0].size_bytes)));
  EXPECT_EQ(
      write_quorum_state(node->quorum->elections().quorum_state(1)),
      R"({"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1})");
  EXPECT_EQ(node->end(), Offset(3));
  EXPECT_EQ(node->quorum->high_watermark(), Offset(-1));
  node->quorum->on_flush(Offset(3));
  EXPECT_EQ(node->quorum->high_watermark(), Offset(3));
}

TEST(Quorum, restart_begins_next_epoch_without_rewriting_voters_record) {
  TestVoter node = open_restarted_voter();
  const Offset end = node.end();
  EXPECT_EQ(node.quorum->epoch(), LeaderEpoch(4));
  const MetadataBatch first = node.become_leader();
  EXPECT_EQ(first.epoch, LeaderEpoch(5));
  EXPECT_EQ(first.base_offset, end);
  ASSERT_EQ(first.control.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<protocol::LeaderChangeMessage>(first.control[0]));

  const std::vector<Bytes> values{to_bytes("a"), to_bytes("b")};
  const auto appended = read_batches(node.quorum->append(values, 10));
  EXPECT_EQ(appended->batches[0].base_offset, end + 1);
  EXPECT_EQ(appended->batches[0].data, values);
  EXPECT_EQ(node.end(), end + 3);
}

TEST(Quorum, failed_batch_offsets_are_reused) {
  TestVoter node = open_restarted_voter();
  (void)node.become_leader();
  node.quorum->on_flush(node.end());
  const Offset end = node.end();
  (void)node.quorum->append(std::vector<Bytes>{to_bytes("a"), to_bytes("b")}, 10);
  node.quorum->discard_unflushed();
  const auto next = read_batches(node.quorum->append(std::vector<Bytes>{to_bytes("c")}, 11));
  EXPECT_EQ(next->batches[0].base_offset, end);
  EXPECT_EQ(node.end(), end + 1);
  EXPECT_EQ(node.quorum->high_watermark(), end);
}

TEST(Quorum, changed_listener_writes_new_voters_record) {
  const MetadataBatch first = open_restarted_voter(5555).become_leader();
  ASSERT_EQ(first.control.size(), 2U);
  const auto voters = voters_of(std::get<protocol::VotersRecord>(first.control[1]));
  EXPECT_EQ(voters.front().endpoints.front().port, 5555);
}

TEST(Quorum, the_log_continues_after_a_snapshot) {
  const std::string name = "00000000000000000258-0000000001.checkpoint";
  const Snapshot snapshot = snapshot_of("clean/" + name);
  auto node =
      open(options_for("dAVqiGcSSbiKWLh_J-aRtw", 21011), *read_quorum_state(read_test_vector("clean/quorum-state")),
           &snapshot, *parse_snapshot_file_name(name), read_test_vector(std::string("clean/") + first_segment));
  ASSERT_TRUE(node) << node.error();
  EXPECT_EQ(node->end(), Offset(327));
  EXPECT_EQ(node->become_leader().control.size(), 1U);
}

QuorumOptions with_static_voters(std::vector<int32_t> ids) {
  QuorumOptions options = options_for(directory_id_1, 1);
  for (const int32_t id : ids) options.static_voters.push_back({id, {}, {}});
  return options;
}

TEST(Quorum, rejects_directory_with_different_voters) {
  Snapshot first;
  first.kraft_version = 1;
  first.voters = {{{2, id(directory_id_1), {}}}};
  EXPECT_FALSE(open(options_for(directory_id_1, 1), std::nullopt, &first));
  first.voters = {{{1, id(directory_id_2), {}}}};
  EXPECT_FALSE(open(options_for(directory_id_1, 1), std::nullopt, &first));

  QuorumState state;
  state.data_version = 0;
  state.current_voters = {1, 2};
  EXPECT_TRUE(open(with_static_voters({2, 1}), state, nullptr));
  const auto other = open(with_static_voters({1, 2, 3}), state, nullptr);
  ASSERT_FALSE(other);
  EXPECT_NE(other.error().find("nodes 1, 2, 3"), std::string::npos) << other.error();
}

TEST(Quorum, static_voters_cannot_grow_a_dynamic_quorum) {
  Snapshot first;
  first.kraft_version = 1;
  first.voters = {{{1, id(directory_id_1), {}}}};
  EXPECT_TRUE(open(with_static_voters({1}), std::nullopt, &first));
  EXPECT_FALSE(open(with_static_voters({1, 2, 3}), std::nullopt, &first));
}

TEST(Quorum, static_voters_use_version_0_of_quorum_state) {
  EXPECT_FALSE(open(options_for(directory_id_1, 1), std::nullopt, nullptr)) << "no voters are configured";
  auto node = open(with_static_voters({1}), std::nullopt, nullptr);
  ASSERT_TRUE(node) << node.error();
  EXPECT_EQ(node->become_leader().control.size(), 1U);
  const QuorumState state = node->quorum->elections().quorum_state(0);
  EXPECT_EQ(state.data_version, 0);
  EXPECT_EQ(state.current_voters, std::vector<int32_t>{1});
}

TEST(Quorum, commit_requires_majority_to_have_record_from_current_epoch) {
  auto node = open(with_static_voters({1, 2, 3}), std::nullopt, nullptr);
  ASSERT_TRUE(node) << node.error();
  Quorum& quorum = *node->quorum;
  const auto elect = [&](int64_t now_ms) {
    quorum.elections().tick(now_ms);
    while (quorum.elections().vote_round())
      quorum.elections().on_vote_response(*quorum.elections().vote_round(), 2, {.is_granted = true}, now_ms);
    return quorum.begin_epoch(now_ms);
  };
  (void)elect(0);
  quorum.on_flush(node->end());
  (void)quorum.append(std::vector<Bytes>{to_bytes("a")}, 1);
  quorum.on_flush(node->end());
  quorum.on_fetch({3, {}}, Offset(1), 1, 1);
  EXPECT_EQ(quorum.high_watermark(), Offset(1));
  quorum.elections().resign(2);

  (void)elect(10'000);
  quorum.on_flush(node->end());
  quorum.on_fetch({3, {}}, Offset(2), 1, 1);
  EXPECT_EQ(quorum.high_watermark(), Offset(-1))
      << "a record from an older epoch is not committed by replication alone";
  quorum.on_fetch({3, {}}, Offset(3), 1, 1);
  EXPECT_EQ(quorum.high_watermark(), Offset(3));
}

TEST(Quorum, voter_changes_apply_immediately_and_one_at_a_time) {
  const Snapshot first = snapshot_of(std::string("restarted/") + bootstrap_snapshot_name);
  auto node = open(options_for("TW9sZGF1RGlyZWN0b3JAAA", 31100), std::nullopt, &first);
  ASSERT_TRUE(node) << node.error();
  Quorum& quorum = *node->quorum;
  EXPECT_EQ(quorum.voter_change_error()->error, protocol::ErrorCode::not_leader_or_follower);
  (void)node->become_leader();
  EXPECT_EQ(quorum.voter_change_error()->error, protocol::ErrorCode::request_timed_out) << "nothing is committed";
  quorum.on_flush(node->end());
  ASSERT_FALSE(quorum.voter_change_error());

  const Voter second{2, id(directory_id_2), {{"CONTROLLER", "b", 1}}};
  const Offset old_high_watermark = quorum.high_watermark();
  (void)quorum.change_voters(*add_voter(quorum.voters(), second), 2);
  quorum.on_flush(node->end());
  EXPECT_EQ(quorum.elections().voters().size(), 2U);
  EXPECT_EQ(quorum.high_watermark(), old_high_watermark) << "the new voter must also replicate the VotersRecord";
  EXPECT_EQ(quorum.voter_change_error()->error, protocol::ErrorCode::request_timed_out);
  quorum.on_fetch({2, id(directory_id_1)}, node->end(), 3, 3);
  EXPECT_EQ(quorum.high_watermark(), old_high_watermark) << "a fetch with a different directory ID does not count";
  quorum.on_fetch({2, id(directory_id_2)}, node->end(), 3, 3);
  EXPECT_EQ(quorum.high_watermark(), node->end());
  EXPECT_FALSE(quorum.voter_change_error());

  // If the batch cannot be written, the voter change is reverted.
  (void)quorum.change_voters(*remove_voter(quorum.voters(), {2, id(directory_id_2)}), 4);
  EXPECT_EQ(quorum.elections().voters().size(), 1U);
  quorum.discard_unflushed();
  EXPECT_EQ(quorum.elections().voters().size(), 2U);
}

TEST(Quorum, snapshots_are_due_by_size_or_age_and_have_the_epoch_of_their_last_record) {
  const Snapshot first = snapshot_of(std::string("restarted/") + bootstrap_snapshot_name);
  auto node = open(options_for("TW9sZGF1RGlyZWN0b3JAAA", 31100), std::nullopt, &first, {}, {},
                   {.max_bytes_between_snapshots = 4000, .max_interval_ms = 1000});
  (void)node->become_leader(0);
  Quorum& quorum = *node->quorum;
  LogHistory& history = *node->history;
  const auto is_snapshot_due = [&](int64_t now_ms) { return history.is_snapshot_due(quorum.high_watermark(), now_ms); };
  EXPECT_FALSE(is_snapshot_due(5000)) << "no record is committed";
  quorum.on_flush(node->end());
  EXPECT_FALSE(is_snapshot_due(999));
  EXPECT_TRUE(is_snapshot_due(1000));
  const std::vector<Bytes> large_records{Bytes(5000)};
  (void)quorum.append(large_records, 1);
  quorum.on_flush(node->end());
  EXPECT_TRUE(is_snapshot_due(1));
  const SnapshotId snapshot = history.snapshot_id(Offset(4));
  EXPECT_EQ(snapshot, (SnapshotId{Offset(4), LeaderEpoch(1)}));
  const auto parsed = read_snapshot(history.encode_snapshot(snapshot, large_records, 1, 2));
  ASSERT_TRUE(parsed) << parsed.error();
  EXPECT_EQ(parsed->records, large_records);
  EXPECT_EQ(parsed->voters, first.voters);
  history.on_snapshot_written(snapshot, 2);
  EXPECT_FALSE(is_snapshot_due(5000)) << "no new records since the last snapshot";
}

TEST(Quorum, only_leader_serves_describe_quorum) {
  TestVoter node = open_restarted_voter();
  protocol::DescribeQuorumRequest request;
  request.topics.push_back({"__cluster_metadata", {{0, {}}}, {}});
  EXPECT_EQ(node.quorum->describe(request, 1).topics.at(0).partitions.at(0).error_code,
            protocol::ErrorCode::not_leader_or_follower);
  (void)node.become_leader();
  node.quorum->on_flush(node.end());
  const auto response = node.quorum->describe(request, 77);
  const auto& partition = response.topics.at(0).partitions.at(0);
  EXPECT_EQ(partition.leader_epoch, 5);
  EXPECT_EQ(partition.high_watermark, node.end().value());
  EXPECT_EQ(partition.current_voters.at(0).last_fetch_timestamp, 77);
  EXPECT_EQ(response.nodes.at(0).listeners.at(0).port, 31100);
  request.topics[0].topic_name = "t";
  EXPECT_EQ(node.quorum->describe(request, 1).topics.at(0).partitions.at(0).error_code,
            protocol::ErrorCode::unknown_topic_or_partition);
}

TEST(RetentionPlan, retains_latest_snapshot_and_advances_log_start_to_oldest_retained) {
  const SnapshotInfo first{{}, 200, 0};
  const SnapshotInfo second{{Offset(100), LeaderEpoch(1)}, 1000, 1000};
  const SnapshotInfo third{{Offset(200), LeaderEpoch(1)}, 1000, 2000};
  RetentionPlan plan = plan_retention({third, first, second}, 5000, Offset(0), 2500, 1'000'000, 1000);
  EXPECT_EQ(plan.snapshots_to_delete, (std::vector<SnapshotId>{first.id, second.id}));
  EXPECT_EQ(plan.new_log_start, Offset(200));
  plan = plan_retention({third, first, second}, 5000, Offset(0), 2500, 7100, -1);
  EXPECT_EQ(plan.snapshots_to_delete, std::vector<SnapshotId>{first.id});
  EXPECT_EQ(plan.new_log_start, Offset(100));
  plan = plan_retention({third}, 5000, Offset(200), 1'000'000, 0, 0);
  EXPECT_TRUE(plan.snapshots_to_delete.empty());
  EXPECT_FALSE(plan.new_log_start);
}

}  // namespace
}  // namespace moldau::raft
