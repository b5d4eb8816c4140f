// Runs random client operations against the coordinator and compares its offsets with a simple reference model.
// Acknowledged offset commits must be visible, failed commits must not, and a restart at any time must restore the
// state in the log. Every failure reports its seed.

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <random>
#include <sstream>
#include <tuple>

#include "base/rounds_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using GroupTopicPartition = std::tuple<std::string, std::string, int32_t>;  // group, topic, partition

struct SentRequest {
  ReplyToken token = 0;
  std::function<void()> on_response;
};

class CoordinatorScenario {
 public:
  explicit CoordinatorScenario(uint32_t seed) : random_(seed), world_(config()) {
    for (int i = 0; i < 12; ++i) {
      Member& member = clients_.emplace_back(Member{world_});
      member.group = "group-" + std::to_string(pick(4));
      member.session_timeout_ms = 6'000 + 1'000 * pick(10);
      member.rebalance_timeout_ms = 10'000 + 5'000 * pick(5);
      member.join_version = static_cast<int16_t>(pick(10));
      if (pick(3) == 0 && member.join_version >= 5) member.instance_id = "instance-" + std::to_string(pick(4));
      member.protocols = {{"range", subscription({"t"})}, {"sticky", subscription({"t", "u"})}};
      if (pick(2) == 0) std::swap(member.protocols[0], member.protocols[1]);
    }
  }

  void run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) {
      step();
      check_offsets();
    }
    world_.release();
    process_responses();
    check_restart();
  }

 private:
  static GroupConfig config() { return {.initial_rebalance_delay_ms = 500, .offsets_retention_ms = 1'000'000'000'000}; }
  int pick(int bound) { return static_cast<int>(random_() % static_cast<uint32_t>(bound)); }

  void step() {
    Member& client = clients_[static_cast<std::size_t>(pick(static_cast<int>(clients_.size())))];
    switch (pick(15)) {
      case 0:
      case 1:
        start_join(client);
        break;
      case 2:
        sync(client);
        break;
      case 3:
        client.heartbeat();
        break;
      case 4:
        if (pick(3) == 0 && !client.id.empty()) leave(client);
        break;
      case 5:
      case 6:
      case 7:
        commit(client);
        break;
      case 8:
        delete_group();
        break;
      case 9:
        world_.advance(pick(2'500));
        break;
      case 10:
        world_.hold();
        break;
      case 11:
        complete_one_append();
        break;
      case 12:
        if (pick(4) == 0) restart();
        break;
      case 13:
        commit_in_transaction(client);
        break;
      case 14:
        end_transaction();
        break;
    }
    collect_join_responses();
  }

  void start_join(Member& client) {
    if (pick(10) == 0) client.id.clear();
    client.join();
    joining_[client.pending_token] = &client;
  }
  void sync(Member& client) {
    if (client.generation < 0) return;
    client.sync();
  }
  void leave(Member& client) {
    LeaveGroupRequest request;
    request.group_id = client.group;
    request.members.emplace_back().member_id = client.id;
    world_.send(request, 5);
    client.id.clear();
    client.generation = -1;
  }
  // Updates each client's member id, generation and leader from its JoinGroup response, if the response has arrived.
  void collect_join_responses() {
    std::erase_if(joining_, [&](const auto& entry) {
      if (!world_.has_response(entry.first)) return false;
      const auto response = world_.take_response<JoinGroupResponse>(entry.first);
      if (response.error_code != ErrorCode::none) {
        if (response.error_code == ErrorCode::unknown_member_id) entry.second->id.clear();
        return true;
      }
      entry.second->id = response.member_id;
      entry.second->generation = response.generation_id;
      entry.second->leader = response.leader;
      entry.second->seen_members.clear();
      for (const auto& member : response.members) entry.second->seen_members.push_back(member.member_id);
      return true;
    });
    process_responses();
  }

  void commit(Member& client) {
    const GroupTopicPartition key{client.group, pick(2) == 0 ? "t" : "u", pick(3)};
    const int64_t offset = ++next_offset_;
    auto request = client.commit_request(std::get<1>(key), std::get<2>(key), offset);
    if (pick(2) == 0) {  // commit as an admin client
      request.member_id.clear();
      request.group_instance_id.reset();
      request.generation_id_or_member_epoch = -1;
    }
    const ReplyToken token = world_.send(request, 9);
    sent_.push_back({token, [=, this] {
                       const auto response = world_.take_response<OffsetCommitResponse>(token);
                       if (response.topics[0].partitions[0].error_code == ErrorCode::none) acknowledged_[key] = offset;
                     }});
    process_responses();
  }
  void commit_in_transaction(const Member& client) {
    const GroupTopicPartition key{client.group, pick(2) == 0 ? "t" : "u", pick(3)};
    const int64_t offset = ++next_offset_;
    TransactionalCommit commit;
    commit.request.group_id = client.group;
    commit.request.producer_id = pick(3);
    auto& topic = commit.request.topics.emplace_back();
    topic.name = std::get<1>(key);
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = std::get<2>(key);
    partition.committed_offset = offset;
    const ReplyToken token = world_.send(commit, 5);
    sent_.push_back({token, [=, this, producer = commit.request.producer_id] {
                       const auto response = world_.take_response<protocol::TxnOffsetCommitResponse>(token);
                       if (response.topics[0].partitions[0].error_code == ErrorCode::none)
                         pending_[producer][key] = offset;
                     }});
    process_responses();
  }
  void end_transaction() {
    const auto txn_marker = marker(pick(3), pick(3) != 0);
    const ReplyToken token = world_.send(txn_marker, 1);
    sent_.push_back({token, [=, this] {
                       if (world_.take_response<WriteMarkerResult>(token).error_code != ErrorCode::none) return;
                       const auto txn_offsets = std::exchange(pending_[txn_marker.producer_id.value()], {});
                       // This test commits strictly increasing offsets, so the largest offset is the most recent
                       // commit.
                       for (const auto& [key, offset] : txn_offsets)
                         if (txn_marker.is_commit) acknowledged_[key] = std::max(acknowledged_[key], offset);
                     }});
    process_responses();
  }
  // Applies the responses received so far to the model, in the order in which their requests were sent.
  void process_responses() {
    std::erase_if(sent_, [&](const SentRequest& entry) {
      if (!world_.has_response(entry.token)) return false;
      entry.on_response();
      return true;
    });
  }
  void delete_group() {
    if (pick(4) != 0 || !sent_.empty()) return;  // deletion with commits in flight has its own test
    protocol::DeleteGroupsRequest request;
    request.groups_names = {"group-" + std::to_string(pick(4))};
    const ReplyToken token = world_.send(request, 2);
    sent_.push_back(
        {token, [=, this, group = request.groups_names[0]] {
           if (world_.take_response<protocol::DeleteGroupsResponse>(token).results[0].error_code != ErrorCode::none)
             return;
           const auto belongs_to_group = [&](const auto& entry) { return std::get<0>(entry.first) == group; };
           std::erase_if(acknowledged_, belongs_to_group);
           for (auto& [producer, offsets] : pending_) std::erase_if(offsets, belongs_to_group);
         }});
    process_responses();
    if (!sent_.empty()) {
      world_.release();
      process_responses();
    }
  }
  void complete_one_append() {
    if (world_.held() == 0) return;
    if (may_fail_ && pick(4) == 0) {
      has_failed_append_ = true;
      world_.fail(pick(2) == 0 ? ErrorCode::not_enough_replicas : ErrorCode::kafka_storage_error);
    } else if (pick(4) == 0) {
      world_.release();
    } else {
      world_.commit();
    }
  }
  // Simulates a crash: held appends are never written.
  void restart() {
    world_.discard_held_appends();
    sent_.clear();
    joining_.clear();
    world_.restart();
    check_offsets();
  }

  // Reads without require_stable must return exactly the acknowledged offsets.
  void check_offsets() {
    std::map<GroupTopicPartition, int64_t> seen;
    world_.shard().for_each_offset(
        [&](const std::string& group, const std::string& topic, int32_t partition, const CommittedOffset& offset) {
          seen[{group, topic, partition}] = offset.offset;
        });
    EXPECT_EQ(seen, acknowledged_);
  }

  void check_restart() {
    CoordinatorShard fresh = shard_for_test(config());
    for (const LoggedRecord& record : world_.log) TestWorld::replay_into(fresh, record);
    // A rebalancing group has persisted only its previous generation; all other groups must match exactly. After a
    // failed group metadata write, the in-memory state is ahead of the log, as in Kafka, so only offsets can be
    // compared.
    const auto lines_by_group = [&](const std::string& text) {
      std::map<std::string, std::string> by_group;
      std::istringstream in(text);
      for (std::string line; std::getline(in, line);) {
        std::istringstream fields(line);
        std::string kind, group;
        fields >> kind >> group;
        if (kind == "group" && has_failed_append_) continue;
        if (kind == "offset") fields >> group >> group;
        by_group[group] += line + "\n";
      }
      return by_group;
    };
    auto live = lines_by_group(world_.shard().durable_state()), restarted = lines_by_group(fresh.durable_state());
    for (const auto& [group, text] : live) {
      if (text.find(" rebalancing") != std::string::npos) continue;
      EXPECT_EQ(text, restarted[group]);
    }
  }

  std::mt19937 random_;
  TestWorld world_;
  std::deque<Member> clients_;
  std::map<GroupTopicPartition, int64_t> acknowledged_;
  std::map<int64_t, std::map<GroupTopicPartition, int64_t>> pending_;  // by producer id
  std::vector<SentRequest> sent_;
  std::map<ReplyToken, Member*> joining_;
  int64_t next_offset_ = 0;
  bool may_fail_ = random_() % 2 == 0;
  bool has_failed_append_ = false;
};

class CoordinatorModel : public ::testing::TestWithParam<uint32_t> {};

TEST_P(CoordinatorModel, keeps_acknowledged_offsets_and_restores_them_after_a_restart) {
  SCOPED_TRACE("seed " + std::to_string(GetParam()));
  CoordinatorScenario(GetParam()).run(600);
}

INSTANTIATE_TEST_SUITE_P(Seeds, CoordinatorModel,
                         ::testing::Range(1u, 1 + static_cast<uint32_t>(rounds_for_test(100))));

}  // namespace
}  // namespace moldau::groups
