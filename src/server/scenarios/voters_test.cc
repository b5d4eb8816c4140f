// Three combined-mode nodes: they elect a leader and tolerate the loss of any one node without losing records.
#include "client/admin/voters.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <set>

#include "client/admin/features.h"
#include "client/admin/nodes.h"
#include "client/admin/topics.h"
#include "client/connection.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/default_principal_data.h"
#include "protocol/messages/envelope_request.h"
#include "protocol/messages/envelope_response.h"
#include "protocol/messages/vote_request.h"
#include "protocol/messages/vote_response.h"
#include "protocol/topic_name.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;

TestCluster three_node_cluster(uint64_t seed = 1) {
  return TestCluster(3, seed, "min.insync.replicas=2\ndefault.replication.factor=3\n",
                     TestCluster::Controllers::every_broker);
}

task<void> create(Cluster& client, std::string name) {
  const auto created = co_await client::create_topic(client, {.name = std::move(name), .partitions = 2});
  EXPECT_TRUE(created) << created.error().to_string();
}

TEST(Voters, bootstrap_cluster_without_formatting) {
  TestCluster cluster = three_node_cluster();
  // A voter whose vote was not needed cannot tell a new cluster from a lost disk, and delays its first fetch.
  const auto is_majority_ready = [&] { return cluster.is_ready(1) + cluster.is_ready(2) + cluster.is_ready(3) >= 2; };
  EXPECT_TRUE(cluster.world.run_until(is_majority_ready, 3 * TestCluster::second_us));
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, "first"); });
}

TEST(Voters, new_cluster_has_durable_defaults) {
  TestCluster cluster(3, 1, "", TestCluster::Controllers::every_broker);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create(client, "t");
    auto topics = co_await client.all_topics();
    while (!topics || topics->empty()) {  // the responding broker may not have the topic yet
      co_await runtime::sleep_ms(10);
      topics = co_await client.all_topics();
    }
    EXPECT_EQ(topics->at(0).partitions.at(0).replicas.size(), 3U);
  });
}

task<std::set<std::string>> topics_of(Cluster& client) {
  std::set<std::string> names;
  const auto response = co_await client.metadata(std::nullopt);
  EXPECT_TRUE(response) << response.error().to_string();
  for (const auto& topic : response->topics) names.insert(*topic.name);
  co_return names;
}

task<bool> has_leaders_other_than(Cluster& client, int32_t id) {
  const auto response = co_await client.metadata(std::vector<std::string>{"t"});
  if (!response || response->topics.size() != 1) co_return false;
  for (const auto& partition : response->topics[0].partitions)
    if (partition.leader_id < 0 || partition.leader_id == id) co_return false;
  co_return true;
}

// Kills each node in turn, including the quorum leader, and changes the metadata while that node is down.
TEST(Voters, quorum_survives_the_crash_of_any_one_node) {
  for (const uint64_t seed : {1, 2, 3}) {
    SCOPED_TRACE(seed);
    TestCluster cluster = three_node_cluster(seed);
    ASSERT_TRUE(cluster.run_until_ready());
    std::set<std::string> created;
    for (int id = 1; id <= 3; ++id) {
      cluster.kill(id);
      const std::string name = fmt::format("without-{}", id);
      cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, name); });
      created.insert(name);
      cluster.start(id);
      ASSERT_TRUE(cluster.run_until_ready());
    }
    cluster.world.run_for(TestCluster::second_us);
    cluster.run_client([&](Cluster& client) -> task<void> { EXPECT_EQ(co_await topics_of(client), created); });
  }
}

// The lost voter was the active controller, so the new active controller has never received a fetch from that voter.
TEST(Voters, lost_static_voter_is_reported_with_replacement_advice) {
  using ::testing::HasSubstr;
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  int lost = 0;
  cluster.run_client(
      [&](Cluster& client) -> task<void> { lost = (co_await client::describe_quorum(client))->leader_id; });
  const auto peer_problems = [&] {
    return fmt::format("{}{}", fmt::join(cluster.problems(lost % 3 + 1), ""),
                       fmt::join(cluster.problems((lost + 1) % 3 + 1), ""));
  };
  const std::vector<client::FeatureUpdate> upgrade{{.name = "kraft.version", .level = 1}};
  cluster.kill(lost);
  cluster.world.run_for(20 * TestCluster::second_us);
  EXPECT_THAT(peer_problems(), HasSubstr(fmt::format("metadata quorum voter {} is missing", lost)));
  cluster.run_client([&](Cluster& client) -> task<void> {
    const std::string advice = fmt::format("start a controller with node.id={} and an empty disk", lost);
    const auto removed = co_await client::remove_voter(client, lost);
    EXPECT_THAT(removed ? "" : removed.error().to_string(), HasSubstr(advice));
    const auto upgraded = co_await client::update_features(client, upgrade, false);
    EXPECT_THAT(upgraded ? "" : upgraded.error().to_string(), HasSubstr(advice));
  });

  cluster.start(lost);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.world.run_for(3 * TestCluster::second_us);
  EXPECT_EQ(peer_problems(), "");
  cluster.run_client(
      [&](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::update_features(client, upgrade, false)); });
}

// The topic gets a new leader soon after its leader, which may also be the quorum leader, is killed. The killed node
// then rejoins without waiting for its old session to expire.
TEST(Voters, process_crash_is_detected_immediately) {
  std::vector<int64_t> without_leader_us;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    TestCluster cluster = three_node_cluster(seed);
    cluster.world.wire().faults.powered_off = 0;
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, "t"); });
    cluster.world.run_for(TestCluster::second_us);
    for (int id = 1; id <= 3; ++id) {
      SCOPED_TRACE(id);
      // The kernel closes a killed process's connections immediately; the simulated network may take five seconds.
      cluster.world.wire().break_connections(cluster.machine(id).host);
      cluster.kill(id);
      const int64_t killed_us = cluster.world.now_us();
      cluster.run_client([&](Cluster& client) -> task<void> {
        while (!co_await has_leaders_other_than(client, id)) co_await runtime::sleep_ms(10);
      });
      without_leader_us.push_back(cluster.world.now_us() - killed_us);
      const int64_t started_us = cluster.world.now_us();
      cluster.start(id);
      ASSERT_TRUE(cluster.run_until_ready());
      EXPECT_LT(cluster.world.now_us() - started_us, 2 * TestCluster::second_us);
      cluster.world.run_for(TestCluster::second_us);
    }
  }
  std::ranges::sort(without_leader_us);
  EXPECT_LT(without_leader_us[without_leader_us.size() / 2], TestCluster::second_us);
  EXPECT_LT(without_leader_us.back(), 4 * TestCluster::second_us);
}

TEST(Voters, survive_simultaneous_power_loss) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, "kept"); });
  for (int id = 1; id <= 3; ++id) cluster.world.crash(cluster.machine(id));
  for (int id = 1; id <= 3; ++id) cluster.start(id);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(
      [&](Cluster& client) -> task<void> { EXPECT_EQ(co_await topics_of(client), std::set<std::string>{"kept"}); });
}

// Unsynced data may survive a power loss, so this test inspects stable storage directly.
TEST(Voters, change_is_synced_on_majority_before_acknowledgment) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create(client, "confirmed");
    int synced_voters = 0;
    for (int id = 1; id <= 3; ++id) {
      runtime::simulated::InodePtr log;
      EXPECT_EQ(cluster.machine(id).disk.find("/data/__cluster_metadata-0/00000000000000000000.log", log), 0);
      if (as_text(log->durable).contains("confirmed")) ++synced_voters;
    }
    EXPECT_GE(synced_voters, 2);
  });
}

TEST(Voters, node_rejoins_after_disk_replacement) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, "kept"); });
  cluster.kill(2);
  cluster.world.replace_disk(cluster.machine(2));
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.kill(1);
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create(client, "later");
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(co_await topics_of(client), (std::set<std::string>{"kept", "later"}));
  });
}

// Before its disk was wiped, the voter may have voted for a new leader that the current leader does not know about yet.
// Its fetches therefore must not count toward the leader's majority.
TEST(Voters, wiped_voter_does_not_sustain_leader_without_third_voter) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  int leader = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    if (const auto quorum = co_await client::describe_quorum(client)) leader = quorum->leader_id;
  });
  ASSERT_GT(leader, 0);
  const int wiped = leader % 3 + 1;
  cluster.kill(wiped % 3 + 1);
  cluster.kill(wiped);
  cluster.world.replace_disk(cluster.machine(wiped));
  cluster.start(wiped);
  cluster.world.run_for(20 * TestCluster::second_us);
  EXPECT_FALSE(cluster.is_ready(wiped));
  cluster.start(wiped % 3 + 1);
  EXPECT_TRUE(cluster.run_until_ready());
}

// Node 3 was down when a topic was created, and node 2 has a new disk. Together they are a majority, but they must not
// elect a leader, because neither has that topic.
TEST(Voters, stale_and_wiped_voters_wait_for_up_to_date_voter) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.kill(3);
  cluster.run_client([&](Cluster& client) -> task<void> { co_await create(client, "kept"); });
  cluster.kill(1);
  cluster.kill(2);
  cluster.world.replace_disk(cluster.machine(2));
  cluster.start(2);
  cluster.start(3);
  cluster.world.run_for(30 * TestCluster::second_us);
  EXPECT_FALSE(cluster.is_ready(2));
  EXPECT_FALSE(cluster.is_ready(3));
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(
      [&](Cluster& client) -> task<void> { EXPECT_EQ(co_await topics_of(client), std::set<std::string>{"kept"}); });
}

struct Candidate {
  int32_t id;
  int32_t epoch;
  std::optional<bool> is_granted;
};

task<void> request_vote(runtime::Environment& environment, Candidate& candidate) {
  protocol::VoteRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = protocol::cluster_metadata_topic;
  auto& partition = topic.partitions.emplace_back();
  partition.replica_id = candidate.id;
  partition.replica_epoch = candidate.epoch;
  partition.last_offset_epoch = 1000;  // more up to date than any real log
  partition.last_offset = 1000;
  partition.knows_blank_logs = true;
  while (!candidate.is_granted) {
    runtime::Scope reader;
    if (const auto connection = co_await client::BrokerConnection::open(environment, reader, {"10.0.0.1", 9093}, {})) {
      if (const auto response = co_await (*connection)->call<protocol::VoteResponse>(request))
        candidate.is_granted = response->message.topics.at(0).partitions.at(0).vote_granted;
      (*connection)->close();
    }
    co_await reader.join();
    co_await runtime::sleep_ms(10);
  }
}

// NOT_CONTROLLER must be the error code of the Envelope response. In the embedded response, the error would reach the
// client, which cannot retry with another controller.
task<void> forward_to_each(runtime::Environment& environment, std::vector<protocol::ErrorCode>& errors) {
  protocol::CreateTopicsRequest create_request;
  create_request.topics.push_back({.name = "t", .num_partitions = 1, .replication_factor = 1});
  protocol::Writer frame;
  constexpr int16_t version = 7;
  frame.int16(static_cast<int16_t>(protocol::ApiKey::create_topics));
  frame.int16(version);
  frame.int32(1);
  frame.nullable_string(std::string("client"), false, true);
  frame.unsigned_varint(0);
  protocol::encode(frame, create_request, version);
  protocol::EnvelopeRequest envelope;
  envelope.request_data = frame.take();
  protocol::Writer principal;
  principal.int16(0);
  protocol::encode(principal, protocol::DefaultPrincipalData{"User", "alice", false, {}}, 0);
  envelope.request_principal = principal.take();
  envelope.client_host_address = Bytes{std::byte{10}, std::byte{0}, std::byte{1}, std::byte{7}};
  for (int id = 1; id <= 3; ++id) {
    runtime::Scope reader;
    const auto connection =
        co_await client::BrokerConnection::open(environment, reader, {fmt::format("10.0.0.{}", id), 9093}, {});
    const auto response = co_await (*connection)->call<protocol::EnvelopeResponse>(envelope);
    errors.push_back(response->message.error_code);
    (*connection)->close();
    co_await reader.join();
  }
}

TEST(Voters, only_active_controller_handles_forwarded_requests) {
  using enum protocol::ErrorCode;
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  std::vector<protocol::ErrorCode> errors;
  cluster.world.boot(cluster.world.add_node("10.0.8.1"),
                     [&](runtime::Environment& environment) { return forward_to_each(environment, errors); });
  ASSERT_TRUE(cluster.world.run_until([&] { return errors.size() == 3; }, 10 * TestCluster::second_us));
  EXPECT_THAT(errors, testing::UnorderedElementsAre(none, not_controller, not_controller));
}

TEST(Voters, vote_survives_crash) {
  TestCluster cluster = three_node_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.kill(2);
  cluster.kill(3);
  const auto run_candidate = [&cluster](const char* host, Candidate& candidate) {
    cluster.world.boot(cluster.world.add_node(host), [&candidate](runtime::Environment& environment) {
      return request_vote(environment, candidate);
    });
    EXPECT_TRUE(cluster.world.run_until([&] { return candidate.is_granted.has_value(); }, 10 * TestCluster::second_us));
  };
  Candidate first{2, 500, {}};
  run_candidate("10.0.8.1", first);
  EXPECT_EQ(first.is_granted, true);
  cluster.kill(1);
  cluster.start(1);
  Candidate second{3, 500, {}};
  run_candidate("10.0.8.2", second);
  EXPECT_EQ(second.is_granted, false);
}

}  // namespace
}  // namespace moldau::server
