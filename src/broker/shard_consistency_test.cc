// What one connection to a node has seen, every later request sees too, on whichever shard it arrives.
#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {
namespace {

using runtime::task;
using server::TestBroker;

struct Sightings {
  size_t most_topics = 0;
  int steps_back = 0;  // responses with fewer topics than an earlier one
  bool is_over = false;
};

task<void> watch_topics(Broker& broker, ApiShard& shard, std::string user, Sightings& sightings) {
  TestBroker client(broker, &shard);
  client.client().principal = {"User", std::move(user)};
  protocol::MetadataRequest request;
  request.topics = std::nullopt;
  while (!sightings.is_over) {
    const size_t seen_before = sightings.most_topics;
    const size_t topics = (co_await client.send<protocol::MetadataResponse>(request)).topics.size();
    if (topics < seen_before) ++sightings.steps_back;
    sightings.most_topics = std::max(sightings.most_topics, topics);
    co_await runtime::yield();
  }
}

task<void> create_topic_for_alice(TestBroker& admin, std::string name) {
  protocol::CreateTopicsRequest topics;
  topics.topics.push_back({.name = name, .num_partitions = 1, .replication_factor = 1});
  (void)co_await admin.send<protocol::CreateTopicsResponse>(topics);
  protocol::CreateAclsRequest acls;
  acls.creations.push_back({.resource_type = 2,
                            .resource_name = name,
                            .resource_pattern_type = 3,
                            .principal = "User:alice",
                            .host = "*",
                            .operation = 3,
                            .permission_type = 3});
  (void)co_await admin.send<protocol::CreateAclsResponse>(acls);
}

task<void> watch_on_all_shards(Broker& broker, std::string user, Sightings& sightings) {
  co_await broker.shards.on_all([&](ApiShard& shard) { return watch_topics(broker, shard, user, sightings); });
}

task<void> expect_no_step_back(TestBroker& admin, std::string user) {
  constexpr size_t topics = 8;
  admin.client().principal = {"User", "admin"};
  Sightings sightings;
  runtime::Scope watchers;
  watchers.spawn(watch_on_all_shards(admin.broker(), std::move(user), sightings));
  for (size_t i = 0; i < topics; ++i) co_await create_topic_for_alice(admin, fmt::format("t{}", i));
  co_await runtime::sleep_ms(1);
  sightings.is_over = true;
  co_await watchers.join();
  EXPECT_EQ(sightings.most_topics, topics);
  EXPECT_EQ(sightings.steps_back, 0);
}

void watch_as(const std::string& user) {
  server::with_broker(
      [&user](TestBroker& admin) { return expect_no_step_back(admin, user); }, 4,
      {"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin"});
}

TEST(ShardConsistency, a_new_topic_does_not_vanish_on_another_shard) { watch_as("admin"); }
TEST(ShardConsistency, a_new_permission_does_not_vanish_on_another_shard) { watch_as("alice"); }

}  // namespace
}  // namespace moldau::broker
