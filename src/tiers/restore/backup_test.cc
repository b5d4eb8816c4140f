// What the nodes write to the store, as seen by a restore.
#include "client/admin/acls.h"
#include "client/admin/configs.h"
#include "client/admin/scram_users.h"
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(Backup, idle_cluster_sends_no_requests) {
  LostCluster cluster;
  cluster.write("events", 30);
  cluster.write("table", 3);
  cluster.back_up();
  int requests = 0;
  cluster.bucket.on_request = [&](objects::RequestKind, const std::string&) { return ++requests, std::nullopt; };
  cluster.world.run_for(15 * LostCluster::interval_us);
  EXPECT_EQ(requests, 0);
  const uint64_t puts = cluster.bucket.counts.puts;
  cluster.write("table", 1);
  cluster.back_up();
  EXPECT_LE(cluster.bucket.counts.puts, puts + 1);
  EXPECT_LE(requests, 2);  // and the owner
}

TEST(Backup, store_holds_no_secrets_and_restore_names_them) {
  LostCluster cluster;
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::upsert_scram_user(client, "alice", "password", {sasl::ScramMechanism::sha512}));
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"plugin.token", "hunter2"}}));
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"message.max.bytes", "777777"}}));
  });
  cluster.back_up();
  for (const auto& [key, object] : cluster.bucket.objects)
    EXPECT_FALSE(as_text(object.bytes).contains("hunter2")) << key;
  const std::string_view snapshot = as_text(cluster.bucket.objects.at(cluster.keys(".checkpoint").back()).bytes);
  EXPECT_EQ(snapshot.substr(snapshot.find("alice") + 6, 3), "\1\1\1") << "the salt and both keys must be empty";
  cluster.recover();
  EXPECT_THAT(cluster.report->steps, testing::AllOf(Contains(HasSubstr("alice")), Contains(HasSubstr("plugin.token"))));
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_THAT((co_await client::describe_scram_users(client)).value(), IsEmpty());
    const auto configs = (co_await client::describe_broker_configs(client, std::nullopt, std::nullopt)).value();
    EXPECT_EQ(client::config_as_number(configs, "message.max.bytes"), 777777);
    EXPECT_FALSE(configs.contains("plugin.token"));
  });
}

TEST(Backup, acls_and_group_settings_come_back) {
  LostCluster cluster(
      1, 1,
      "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n");
  const std::vector<client::Acl> acls{{2, "events", 3, "User:alice", "*", 3, 3}};
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_acls(client, acls));
    EXPECT_TRUE(co_await client::alter_group_configs(client, "workers", {{"share.auto.offset.reset", "earliest"}}));
  });
  cluster.back_up();
  cluster.recover();
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_EQ((co_await client::describe_acls(client, client::any_acl_filter())).value(), acls);
    EXPECT_EQ((co_await client::fetch_group_config(client, "workers")).value().at("share.auto.offset.reset").value,
              "earliest");
  });
}

TEST(Backup, tombstone_that_was_compacted_during_an_outage_takes_effect) {
  LostCluster cluster;
  cluster.write("table", 1, [](client::OutgoingRecord& record) { record.key = to_bytes("deleted"); });
  cluster.back_up();
  cluster.bucket.faults.is_down = true;
  cluster.write("table", 1,
                [](client::OutgoingRecord& record) { record.key = to_bytes("deleted"), record.value = {}; });
  for (int round = 0; round < 3; ++round) {
    cluster.write("table", 25);
    cluster.back_up();
  }
  const Replay before = cluster.read("table");
  ASSERT_FALSE(before.values.contains(1)) << "the tombstone is still in the log";
  cluster.bucket.faults.is_down = false;
  cluster.back_up();
  cluster.recover();
  EXPECT_EQ(cluster.read("table").table, before.table);
}

TEST(Backup, deletes_tails_and_snapshots_that_are_no_longer_needed) {
  LostCluster cluster;
  for (int round = 0; round < 5; ++round) {
    cluster.write("events", 15);
    cluster.create(fmt::format("topic-{}", round), {});
    cluster.world.run_for(LostCluster::interval_us);
  }
  cluster.back_up();
  EXPECT_EQ(cluster.keys(".checkpoint").size(), 3U);
  EXPECT_THAT(cluster.keys("tails/").size(), testing::AllOf(testing::Ge(1U), testing::Le(3U)));
  cluster.run_client(
      [](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, "events")); });
  cluster.world.run_for(LostCluster::interval_us);
  EXPECT_FALSE(cluster.keys("tails/").empty());
  cluster.world.run_for(5 * LostCluster::interval_us);
  EXPECT_THAT(cluster.keys("tails/"), IsEmpty());
}

TEST(Backup, unclean_election_replaces_the_truncated_history) {
  LostCluster cluster(3);
  cluster.create(
      "risky",
      {{"cleanup.policy", "compact"}, {"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}});
  cluster.assign("risky", {2, 3});
  cluster.write("risky", 3);
  cluster.back_up();
  cluster.kill(3);
  cluster.write("risky", 6);
  cluster.back_up();
  cluster.kill(2);
  cluster.start(3);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.write("risky", 2);
  cluster.back_up();
  const Replay before = cluster.read("risky");
  ASSERT_EQ(before.end, 5);
  for (const std::string& key : cluster.keys("tails/")) EXPECT_LE(parse_tail({key})->to, Offset(5));
  cluster.recover();
  EXPECT_EQ(cluster.read("risky").values, before.values);
}

}  // namespace
}  // namespace moldau::tiers::test
