// Randomized test of stream threads under lost responses, failed appends and coordinator restarts. Invariants: no task
// is active on two members, no process has the same task twice, and a restart restores the persisted state. Once the
// faults stop, every active and standby task must be assigned.

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>

#include "base/rounds_for_test.h"
#include "groups/streams/streams_client_for_test.h"

namespace moldau::groups {
namespace {

class StreamsScenario {
 public:
  explicit StreamsScenario(uint32_t seed) : random_(seed), standbys_(static_cast<int32_t>(seed % 3)), world_(config()) {
    for (const char* topic : {"lines", "words", "counts"}) world_.put_topic(topic, partitions);
    for (int i = 0; i < 5; ++i) add_client();
  }

  void run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) {
      step();
      process_responses();
      if (!is_holding_) check_tasks();
    }
    check_convergence();
  }

 private:
  static constexpr int32_t partitions = 5;
  struct Client {
    StreamsClient thread;
    ReplyToken pending_token = 0;  // 0 if no request is in flight
  };
  GroupConfig config() const {
    GroupConfig config = no_delay_streams_config();
    config.streams.num_standby_replicas.value = standbys_;
    return config;
  }
  int pick(int bound) { return static_cast<int>(random_() % static_cast<uint32_t>(bound)); }
  void add_client() {
    const std::string id = "member-" + std::to_string(++last_id_);
    clients_.push_back({{world_, id, "process-" + std::to_string(pick(3))}});
  }

  void step() {
    Client& client = clients_[static_cast<size_t>(pick(static_cast<int>(clients_.size())))];
    switch (pick(20)) {
      case 0:  // the thread crashes without leaving the group and is replaced
        client.thread.id = "member-" + std::to_string(++last_id_);
        client.thread.epoch = 0;
        client.thread.owned = {};
        client.pending_token = 0;
        break;
      case 1:
        if (client.pending_token == 0 && !is_holding_) client.thread.leave();
        break;
      case 2:
        is_holding_ = true;
        world_.hold();
        break;
      case 3:
      case 4:
        if (world_.held() > 0 && pick(4) == 0) {
          world_.fail(ErrorCode::not_enough_replicas);
        } else {
          is_holding_ = false;
          world_.release();
        }
        break;
      case 5:
        if (pick(4) == 0) restart();
        break;
      case 6:
      case 7:
        world_.advance(pick(5'000));
        break;
      default:
        if (client.pending_token == 0) client.pending_token = world_.send(client.thread.request(), 1);
    }
  }
  void process_responses() {
    for (Client& client : clients_) {
      if (client.pending_token == 0 || !world_.has_response(client.pending_token)) continue;
      const auto heartbeat_result = world_.take_response<StreamsHeartbeatResult>(client.pending_token);
      client.pending_token = 0;
      const bool is_lost = pick(20) == 0;
      const bool is_retriable = heartbeat_result.response.error_code == ErrorCode::coordinator_not_available;
      if (!is_lost && !is_retriable) client.thread.handle_response(heartbeat_result.response);
    }
  }
  // Simulates a crash: held appends are never written, and in-flight requests get no response.
  void restart() {
    is_holding_ = false;
    world_.discard_held_appends();
    world_.restart();
    for (Client& client : clients_) client.pending_token = 0;
  }

  protocol::StreamsGroupDescribeResponse::DescribedGroup describe() {
    protocol::StreamsGroupDescribeRequest request;
    request.group_ids = {"g"};
    return world_.round_trip<protocol::StreamsGroupDescribeResponse>(request, 1).groups.at(0);
  }
  // Checks that no task is active on two members or assigned twice within a process. Ignores members that the
  // coordinator has removed, since they may not have dropped their tasks yet.
  void check_tasks() {
    std::set<std::string> members;
    for (const auto& member : describe().members) members.insert(member.member_id);
    TaskSet active;
    std::map<std::string, TaskSet> by_process;
    for (const Client& client : clients_) {
      const StreamsClient& thread = client.thread;
      if (!members.contains(thread.id) || thread.epoch == 0) continue;
      for (const TaskId& task : thread.owned.active)
        EXPECT_TRUE(active.insert(task).second) << "two members run task " << task.subtopology << "_" << task.partition;
      for (const TaskSet* tasks : {&thread.owned.active, &thread.owned.standby})
        for (const TaskId& task : *tasks)
          EXPECT_TRUE(by_process[thread.process].insert(task).second)
              << thread.process << " has task " << task.subtopology << "_" << task.partition << " twice";
    }
  }
  void check_convergence() {
    is_holding_ = false;
    world_.release();
    process_responses();
    for (int round = 0; round < 25; ++round) {
      world_.advance(5'000);
      for (Client& client : clients_) {
        if (client.pending_token == 0) client.pending_token = world_.send(client.thread.request(), 1);
        process_responses();
      }
    }
    EXPECT_EQ(describe().group_state, "Stable");
    size_t active = 0;
    size_t standby = 0;
    std::set<std::string> processes;
    for (const Client& client : clients_) {
      active += client.thread.owned.active.size();
      standby += client.thread.owned.standby.size();
      processes.insert(client.thread.process);
    }
    EXPECT_EQ(active, 2U * partitions);
    EXPECT_EQ(standby, partitions * std::min<size_t>(static_cast<size_t>(standbys_), processes.size() - 1));
    check_tasks();
    const std::string before = world_.shard().durable_state();
    world_.restart();
    EXPECT_EQ(world_.shard().durable_state(), before);
  }

  std::mt19937 random_;
  int32_t standbys_;
  TestWorld world_;
  std::deque<Client> clients_;
  int last_id_ = 0;
  bool is_holding_ = false;
};

class StreamsGroupModel : public ::testing::TestWithParam<uint32_t> {};

TEST_P(StreamsGroupModel, each_task_has_one_active_owner) {
  SCOPED_TRACE("seed " + std::to_string(GetParam()));
  StreamsScenario(GetParam()).run(500);
}

INSTANTIATE_TEST_SUITE_P(Seeds, StreamsGroupModel,
                         ::testing::Range(1u, 1 + static_cast<uint32_t>(rounds_for_test(80))));

}  // namespace
}  // namespace moldau::groups
