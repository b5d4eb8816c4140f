// Randomized test of KIP-848 consumers with lost responses, failed appends, restarts and topic changes. No partition
// may have two owners, a restart must restore the state in the log, and every partition must have an owner once the
// group converges.

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>

#include "base/rounds_for_test.h"
#include "groups/consumer/consumer_client_for_test.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupDescribeRequest;
using protocol::ConsumerGroupDescribeResponse;

class ConsumerScenario {
 public:
  explicit ConsumerScenario(uint32_t seed) : random_(seed), world_(config()) {
    for (int i = 0; i < 3; ++i) put_topic();
    for (int i = 0; i < 5; ++i) add_client();
  }

  void run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) {
      step();
      process_responses();
      if (!is_holding_) check_owners();
    }
    check_convergence();
  }

 private:
  struct Client {
    ConsumerClient consumer;
    ReplyToken pending_token = 0;  // 0: no request in flight
    bool needs_full_request = false;
  };
  static GroupConfig config() {
    GroupConfig config;
    config.consumer.session_timeout_ms.value = 45'000;
    return config;
  }
  int pick(int bound) { return static_cast<int>(random_() % static_cast<uint32_t>(bound)); }
  std::string topic(int number) { return "topic-" + std::to_string(number); }

  void put_topic() { world_.put_topic(topic(pick(4)), ++partitions_); }
  void subscribe(ConsumerClient& consumer) {
    consumer.topics.clear();
    consumer.regex = pick(4) == 0 ? "topic-[12]" : "";
    for (int i = 0; i < 4; ++i)
      if (pick(2) == 0) consumer.topics.push_back(topic(i));
  }
  void add_client() {
    Client& client = clients_.emplace_back(Client{{world_, "member-" + std::to_string(++last_id_)}});
    subscribe(client.consumer);
    if (pick(3) == 0) client.consumer.assignor = pick(2) == 0 ? "range" : "uniform";
  }

  void step() {
    Client& client = clients_[static_cast<size_t>(pick(static_cast<int>(clients_.size())))];
    switch (pick(20)) {
      case 0:
        put_topic();
        break;
      case 1:  // the client crashes and is replaced by a new one
        client.consumer.id = "member-" + std::to_string(++last_id_);
        client.consumer.reset_membership();
        client.pending_token = 0;
        break;
      case 2:
        subscribe(client.consumer);
        client.needs_full_request = true;
        break;
      case 3:
        is_holding_ = true;
        world_.hold();
        break;
      case 4:
      case 5:
        if (world_.held() > 0 && pick(4) == 0) {
          world_.fail(ErrorCode::not_enough_replicas);
        } else {
          is_holding_ = false;
          world_.release();
        }
        break;
      case 6:
        if (pick(4) == 0) restart();
        break;
      case 7:
      case 8:
        world_.advance(pick(5'000));
        break;
      default:
        send_heartbeat(client);
    }
  }
  void send_heartbeat(Client& client) {
    if (client.pending_token != 0) return;
    auto request = client.consumer.request();
    if (client.needs_full_request && client.consumer.epoch != 0) {
      client.consumer.must_report_owned = true;
      request = client.consumer.request();
      request.rebalance_timeout_ms = client.consumer.rebalance_timeout_ms;
      request.subscribed_topic_names = client.consumer.topics;
      request.subscribed_topic_regex = client.consumer.regex;
    }
    client.pending_token = world_.send(ConsumerHeartbeat{request}, 1, "client");
  }
  void process_responses() {
    for (Client& client : clients_) {
      if (client.pending_token == 0 || !world_.has_response(client.pending_token)) continue;
      const auto response = world_.take_response<ConsumerClient::Response>(client.pending_token);
      client.pending_token = 0;
      client.needs_full_request = response.error_code != ErrorCode::none;
      if (pick(20) == 0) {
        client.needs_full_request = true;  // the response was lost
      } else {
        client.consumer.handle_response(response);
      }
    }
  }
  // Simulates a crash: held appends are never written, and pending requests get no response.
  void restart() {
    is_holding_ = false;
    world_.discard_held_appends();
    world_.restart();
    for (Client& client : clients_) {
      if (client.pending_token != 0) client.needs_full_request = true;
      client.pending_token = 0;
    }
  }

  ConsumerGroupDescribeResponse::DescribedGroup describe() {
    ConsumerGroupDescribeRequest request;
    request.group_ids = {"g"};
    return world_.round_trip<ConsumerGroupDescribeResponse>(request, 1).groups.at(0);
  }
  // Checks that no partition has two owners. Ignores members that the coordinator has removed, because they may not yet
  // know that they lost their partitions.
  void check_owners() {
    std::map<std::string, int32_t> members;
    for (const auto& member : describe().members) members[member.member_id] = member.member_epoch;
    std::map<std::pair<Uuid, int32_t>, std::string> owners;
    for (const Client& client : clients_) {
      if (!members.contains(client.consumer.id) || client.consumer.epoch == 0) continue;
      for (const auto& partition : client.consumer.owned) {
        const auto [owner, is_first] = owners.emplace(partition, client.consumer.id);
        EXPECT_TRUE(is_first) << owner->second << " and " << client.consumer.id << " own partition "
                              << partition.second;
      }
    }
  }
  void check_convergence() {
    is_holding_ = false;
    world_.release();
    process_responses();
    for (int round = 0; round < 25; ++round) {
      world_.advance(5'000);
      for (Client& client : clients_) {
        send_heartbeat(client);
        process_responses();
      }
    }
    const auto group = describe();
    EXPECT_EQ(group.group_state, "Stable");
    size_t owned = 0;
    std::set<std::string> subscribed;
    for (const Client& client : clients_) {
      owned += client.consumer.owned.size();
      subscribed.insert(client.consumer.topics.begin(), client.consumer.topics.end());
      if (!client.consumer.regex->empty()) subscribed.insert({topic(1), topic(2)});
    }
    size_t expected = 0;
    for (const std::string& name : subscribed)
      if (const metadata::Topic* topic_metadata = world_.image().find_topic(name))
        expected += topic_metadata->partitions.size();
    EXPECT_EQ(owned, expected);
    check_owners();
    const std::string before = world_.shard().durable_state();
    world_.restart();
    EXPECT_EQ(world_.shard().durable_state(), before);
  }

  std::mt19937 random_;
  TestWorld world_;
  std::deque<Client> clients_;
  int32_t partitions_ = 0;
  int last_id_ = 0;
  bool is_holding_ = false;
};

class ConsumerGroupModel : public ::testing::TestWithParam<uint32_t> {};

TEST_P(ConsumerGroupModel, gives_each_partition_one_owner) {
  SCOPED_TRACE("seed " + std::to_string(GetParam()));
  ConsumerScenario(GetParam()).run(500);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ConsumerGroupModel,
                         ::testing::Range(1u, 1 + static_cast<uint32_t>(rounds_for_test(200))));

}  // namespace
}  // namespace moldau::groups
