// What follows the records, and what happens when a mirror stops.
#include "client/admin/acls.h"
#include "client/groups/share_groups.h"
#include "mirrors/two_clusters_for_test.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"

namespace moldau::mirrors::test {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

struct MirrorSync : ::testing::Test, TwoClusters {};

TEST_F(MirrorSync, adds_topics_and_partitions_and_follows_configs) {
  b.mirror(a, {{"topics.exclude", "secret.*"}, {"topic.config.segment.ms", "7777777"}});
  a.create({{"retention.ms", "-1"}, {"min.insync.replicas", "3"}, {"segment.ms", "1000000"}});
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::create_topic(client, {.name = "secrets"}); }));
  a.write(1);
  b.await_copy_of(a);
  EXPECT_EQ(b.config("retention.ms"), "-1");
  EXPECT_EQ(b.config("min.insync.replicas"), "2");
  EXPECT_EQ(b.config("segment.ms"), "7777777");
  // The source reports this as a default of the topic.
  EXPECT_TRUE(a.ask([](Cluster& client) {
    return client::alter_broker_configs(client, std::nullopt, {{"message.max.bytes", "2000000"}});
  }));
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::set_partition_count(client, topic, 3, false); }));
  run_for(35);
  EXPECT_EQ(b.config("max.message.bytes"), "2000000");
  const client::MirrorStatus status = b.status();
  ASSERT_EQ(status.topics.size(), 1U);
  ASSERT_EQ(status.topics[0].partitions.size(), 3U);
  EXPECT_EQ(status.topics[0].partitions[2].state, "MIRRORING");
  EXPECT_THAT(status.notes, IsEmpty());
}

TEST_F(MirrorSync, no_config_of_this_cluster_deletes_what_the_source_keeps) {
  const Records records = begin(5);
  b.run_client([](Cluster& client) -> task<void> {
    for (const auto& [key, value] : Configs{{"retention.ms", "1"}, {"cleanup.policy", "compact"}}) {
      const std::vector<client::ConfigChange> change{{key, value}};
      const auto altered = co_await client::alter_topic_configs(client, topic, change, false);
      EXPECT_THAT(altered ? "" : altered.error().message, HasSubstr("follows its source"));
    }
    const std::vector<client::ConfigChange> defaults{{"log.retention.ms", "1"}};
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, defaults));
  });
  run_for(60);
  EXPECT_EQ(b.start_offset(), 0);
  EXPECT_EQ(b.read(), records);
}

TEST_F(MirrorSync, leaves_a_topic_of_the_same_name_alone) {
  a.create({{"retention.ms", "1000000"}});
  a.write(5);
  b.create();
  const Records own = b.write(2);
  EXPECT_THAT(b.alter(MirrorAction::create, Site::from(a))->notes, Contains(HasSubstr("Another topic of this name")));
  run_for(10);
  EXPECT_THAT(b.status().notes, Contains(HasSubstr("Another topic of this name")));
  b.change(MirrorAction::stop);
  EXPECT_THAT(b.alter(MirrorAction::start)->notes, Contains(HasSubstr("another id")));
  run_for(1);
  EXPECT_EQ(b.status().state, "STOPPED");
  EXPECT_EQ(b.read(), own);
  EXPECT_NE(b.config("retention.ms"), "1000000");
}

TEST_F(MirrorSync, refuses_itself_and_a_source_that_does_not_respond) {
  EXPECT_THAT(b.alter(MirrorAction::create, Site::from(b)).error().message, HasSubstr("the id of this cluster"));
  b.cut_off_from(a);
  EXPECT_THAT(b.alter(MirrorAction::create, Site::from(a)).error().message, HasSubstr("The source cannot be used"));
  EXPECT_THAT(b.ask(client::describe_mirrors).value(), IsEmpty());
}

TEST_F(MirrorSync, two_clusters_that_mirror_each_other_do_not_loop) {
  begin(5);
  a.mirror(b);
  EXPECT_THAT(a.alter(MirrorAction::start)->notes, Contains(HasSubstr("Stop that mirror first")));
  a.write(5);
  b.await_copy_of(a);
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  run_for(70);
  EXPECT_THAT(a.status().topics, IsEmpty());
  EXPECT_EQ(b.partition().end_offset, 10);
}

TEST_F(MirrorSync, raises_its_leader_epochs_above_those_of_a_mirror_that_it_follows) {
  begin(5);
  Site third(b, "");
  ASSERT_TRUE(third.run_until_ready());
  third.mirror(b);
  third.await_copy_of(b);
  b.cut_over();
  b.write(5);
  a.mirror(b);
  a.change(MirrorAction::start);
  a.cut_over();
  b.change(MirrorAction::start);  // its epochs leap
  a.write(5);
  b.await_copy_of(a);
  third.await_copy_of(a);
  EXPECT_GT(third.partition().leader_epoch, b.partition().leader_epoch);
  third.expect_same_files(a);
  for (const int id : {1, 2, 3}) third.kill(id);
}

TEST_F(MirrorSync, group_offsets_follow_until_the_group_commits_here) {
  begin(10);
  for (const char* group : {"moved", "staying"}) a.commit(group, 7, "note");
  run_for(12);
  EXPECT_EQ(b.committed("moved").offset, 7);
  EXPECT_EQ(b.committed("moved").metadata, "note");
  EXPECT_EQ(b.committed("moved").leader_epoch, -1);
  b.commit("moved", 9);
  for (const char* group : {"moved", "staying"}) a.commit(group, 3);
  for (const int id : {1, 2, 3}) {  // the mark is in the log
    b.shut_down(id);
    b.start(id);
    b.await_isr();
  }
  a.commit("staying", 4);
  run_for(12);
  EXPECT_EQ(b.committed("moved").offset, 9);
  EXPECT_EQ(b.committed("staying").offset, 4);
  EXPECT_THAT(b.status().notes, UnorderedElementsAre(HasSubstr("group moved")));
}

TEST_F(MirrorSync, a_group_offset_is_never_beyond_the_copy) {
  a.create();
  a.write(400);
  a.commit("g", 400);
  b.mirror(a, {{"throttled.rate", "1024"}});
  run_for(12);
  b.change(MirrorAction::fail_over);
  EXPECT_GT(b.committed("g").offset, 0);
  EXPECT_LE(b.committed("g").offset, b.end_offset());
  EXPECT_EQ(b.status(true).topics.at(0).partitions.at(0).late_records, 400 - b.end_offset());
}

TEST_F(MirrorSync, a_consumer_gets_what_it_has_just_committed_at_the_source) {
  begin(10, {}, {{"sync.interval.ms", "3600000"}});
  a.commit("g", 2);
  b.status(true);
  b.status(true);
  a.commit("g", 8);
  b.run_client([](Cluster& client) -> task<void> {
    protocol::OffsetFetchRequest request{.group_id = "g"};
    request.topics.emplace().push_back({topic, {0}});
    const auto code_of = [](const protocol::OffsetFetchResponse& response) { return response.error_code; };
    const auto response =
        co_await client.call_coordinator<protocol::OffsetFetchResponse>(std::string("g"), request, code_of, 7);
    EXPECT_EQ(response.value().message.topics.at(0).partitions.at(0).committed_offset, 8);
  });
}

TEST_F(MirrorSync, a_member_that_moves_here_is_told_to_join_again) {
  begin(10);
  a.commit("g", 2);
  b.cut_over();
  b.run_client([](Cluster& client) -> task<void> {
    using Response = protocol::ConsumerGroupHeartbeatResponse;
    const protocol::ConsumerGroupHeartbeatRequest request{.group_id = "g", .member_id = "m", .member_epoch = 3};
    const auto code_of = [](const Response& response) { return response.error_code; };
    const auto response = co_await client.call_coordinator<Response>(std::string("g"), request, code_of);
    EXPECT_EQ(response ? response->message.error_code : response.error().code, ErrorCode::unknown_member_id);
  });
}

TEST_F(MirrorSync, a_share_group_keeps_its_start_offset) {
  begin(10);
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::set_share_group_offsets(client, "s", {{{topic, 0}, 6}}); }));
  b.cut_over();
  EXPECT_EQ(b.ask([](Cluster& client) { return client::share_group_offsets(client, "s"); }).value().at(0).offset, 6);
}

struct MirrorAcls : ::testing::Test, TwoClusters {
  static constexpr int8_t on_topic = 2, on_group = 3, on_cluster = 4, literal = 3;
  static constexpr int8_t read = 3, alter = 7, deny = 2, allow = 3;

  MirrorAcls()
      : TwoClusters(1,
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:"
                    "ANONYMOUS\n") {}

  static void add(Site& site, const std::vector<client::Acl>& acls) {
    EXPECT_TRUE(site.ask([&](Cluster& client) { return client::create_acls(client, acls); }));
  }
  static void remove_all(Site& site) {
    const std::vector filters{client::any_acl_filter()};
    EXPECT_TRUE(site.ask([&](Cluster& client) { return client::delete_acls(client, filters); }));
  }
  static std::vector<std::string> principals(Site& site) {
    std::vector<std::string> names;
    const auto any = client::any_acl_filter();
    for (const auto acls = site.ask([&](Cluster& client) { return client::describe_acls(client, any); });
         const client::Acl& acl : acls.value())
      names.push_back(acl.principal);
    return names;
  }
  // `b` then is the primary, and has revoked all rights.
  void fail_over_and_revoke() {
    add(a, {{on_topic, topic, literal, "User:reader", "*", read, allow},
            {on_topic, "*", literal, "User:everywhere", "*", read, allow},
            {on_group, "g", literal, "User:member", "*", read, allow},
            {on_topic, topic, literal, "User:denied", "*", read, deny},
            {on_cluster, "kafka-cluster", literal, "User:admin", "*", alter, allow}});
    begin(1);
    b.change(MirrorAction::fail_over);
    remove_all(b);
  }
  void fail_back() {
    a.mirror(b);
    a.change(MirrorAction::start);
    run_for(35);
  }
};

TEST_F(MirrorAcls, follow_the_source_and_leave_the_others_alone) {
  const client::Acl both{on_topic, topic, literal, "User:both", "*", read, allow};
  add(b, {both, {on_topic, topic, literal, "User:own", "*", read, allow}});
  add(a, {both,
          {on_topic, "*", literal, "User:allowed", "*", read, allow},
          {on_topic, topic, literal, "User:denied", "*", read, deny},
          {on_topic, "excluded", literal, "User:elsewhere", "*", read, allow},
          {on_cluster, "kafka-cluster", literal, "User:admin", "*", alter, allow}});
  begin(1, {}, {{"topics.include", topic}});
  EXPECT_THAT(principals(b), UnorderedElementsAre("User:both", "User:own", "User:allowed", "User:denied"));
  remove_all(a);
  run_for(35);
  EXPECT_THAT(principals(b), UnorderedElementsAre("User:both", "User:own"));
  EXPECT_THAT(b.status().notes, Contains(HasSubstr("2 are here but not at the source")));
}

TEST_F(MirrorAcls, the_old_primary_loses_the_rights_that_the_new_one_revokes) {
  fail_over_and_revoke();
  add(b, {{on_group, "g", literal, "User:member", "*", read, allow}});
  fail_back();
  EXPECT_THAT(principals(a), UnorderedElementsAre("User:member", "User:denied", "User:admin"));
  remove_all(b);
  run_for(35);
  EXPECT_THAT(principals(a), UnorderedElementsAre("User:denied", "User:admin"));
  EXPECT_THAT(a.status().notes, IsEmpty());
}

TEST_F(MirrorAcls, a_failback_keeps_the_rights_that_other_topics_may_need) {
  fail_over_and_revoke();
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::create_topic(client, {.name = "local"}); }));
  fail_back();
  EXPECT_THAT(principals(a), UnorderedElementsAre("User:everywhere", "User:member", "User:denied", "User:admin"));
  EXPECT_THAT(a.status().notes, Contains(HasSubstr("2 are here but not at the source")));
}

TEST_F(MirrorAcls, an_application_that_has_moved_keeps_its_rights) {
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::create_topic(client, {.name = "other"}); }));
  add(a, {{on_topic, topic, literal, "User:moved", "*", read, allow},
          {on_group, "g", literal, "User:member", "*", read, allow},
          {on_topic, "other", literal, "User:staying", "*", read, allow}});
  begin(1);
  b.change(MirrorAction::stop, {.topics = {{topic}}});
  remove_all(a);
  add(a, {{on_topic, topic, literal, "User:locked-out", "*", read, deny}});
  run_for(35);
  EXPECT_THAT(principals(b), UnorderedElementsAre("User:moved", "User:member"));
  EXPECT_THAT(b.status().notes, Contains(HasSubstr("1 is here but not at the source")));
}

TEST_F(MirrorAcls, a_deny_rule_stays_while_another_source_may_have_it) {
  add(a, {{on_topic, "*", literal, "User:denied", "*", read, deny},
          {on_topic, "*", literal, "User:allowed", "*", read, allow}});
  begin(1);
  protocol::AlterMirrorRequest second = Site::from(a, {{"topics.include", "none"}});
  second.name = "second";
  EXPECT_TRUE(b.ask([&](Cluster& client) { return client::alter_mirror(client, MirrorAction::create, second); }));
  remove_all(a);
  run_for(35);
  EXPECT_THAT(principals(b), UnorderedElementsAre("User:denied"));
}

struct MirrorStop : ::testing::Test, TwoClusters {
  struct Outcome {
    ErrorCode error;
    int64_t offset;
    friend bool operator==(const Outcome&, const Outcome&) = default;
  };
  // Sends the batches on one connection, without waiting in between.
  static std::vector<Outcome> send(Site& site, int64_t producer_id, const std::vector<int32_t>& sequences,
                                   int64_t timestamp_ms = 1'000, std::string_view value = "v",
                                   protocol::Codec codec = protocol::Codec::none) {
    const int leader = site.leader();
    return site.ask([&](Cluster& client) -> task<std::vector<Outcome>> {
      std::vector<Outcome> outcomes;
      const client::BrokerPtr broker = (co_await client.broker(leader)).value();
      for (const int32_t sequence : sequences) {
        protocol::BatchBuilder builder({.codec = codec,
                                        .producer_id = ProducerId(producer_id),
                                        .producer_epoch = ProducerEpoch(0),
                                        .base_sequence = sequence});
        builder.append(timestamp_ms, std::nullopt, as_bytes(value));
        const Bytes batch = builder.finish();
        protocol::ProduceRequest request{.acks = -1, .timeout_ms = 5000};
        request.topic_data.push_back({.name = topic, .partition_data = {{.index = 0, .records = {batch}}}});
        const auto response = co_await broker->call<protocol::ProduceResponse>(std::move(request), 0, 12);
        const auto& result = response.value().message.responses.at(0).partition_responses.at(0);
        outcomes.push_back({result.error_code, result.base_offset});
      }
      co_return outcomes;
    });
  }
  static int64_t new_producer_id(Site& site, const std::string& transactional_id) {
    return site.ask([&](Cluster& client) -> task<int64_t> {
      client::TransactionalProducer producer(client, {.transactional_id = transactional_id});
      EXPECT_TRUE(co_await producer.init());
      co_await producer.close();
      co_return producer.producer_id().value();
    });
  }
  void open_transaction() {
    a.run_client([](Cluster& client) -> task<void> {
      client::TransactionalProducer producer(client, {.transactional_id = "t", .timeout_ms = 600'000});
      EXPECT_TRUE(co_await producer.init());
      producer.begin();
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("open")}));
      EXPECT_TRUE(co_await producer.flush());
      co_await producer.close();
    });
  }
  static constexpr Outcome out_of_order{ErrorCode::out_of_order_sequence_number, -1};
  static constexpr Outcome at(int64_t offset) { return {ErrorCode::none, offset}; }
  using Outcomes = std::vector<Outcome>;
};

TEST_F(MirrorStop, a_retry_across_the_cut_over_is_a_duplicate) {
  begin(0, {{"retention.ms", "-1"}});
  EXPECT_EQ(send(a, 7, {0, 1}), (Outcomes{at(0), at(1)}));
  b.await_copy_of(a);
  EXPECT_EQ(send(b, 7, {1}).at(0).error, ErrorCode::not_enough_replicas);
  b.cut_over();
  EXPECT_EQ(send(b, 7, {3}), (Outcomes{out_of_order}));
  // Some clients encode a batch again.
  EXPECT_EQ(send(b, 7, {0, 1, 2}, 60'000, "v", protocol::Codec::lz4), (Outcomes{at(0), at(1), at(2)}));
}

TEST_F(MirrorStop, another_producer_with_the_same_id_is_never_told_that_its_record_is_stored) {
  begin(0, {{"retention.ms", "-1"}});
  send(a, 7, {0});
  b.cut_over();
  EXPECT_EQ(send(b, 7, {0}, 1'000, "other"), (Outcomes{out_of_order}));
  EXPECT_EQ(send(b, 8, {0}), (Outcomes{at(1)}));
  EXPECT_EQ(send(b, 8, {0}, 1'000, "other"), (Outcomes{out_of_order}));
}

TEST_F(MirrorStop, a_producer_goes_on_after_records_that_a_failover_lost) {
  begin(0, {{"retention.ms", "-1"}});
  send(a, 7, {0, 1});
  b.await_copy_of(a);
  b.cut_off_from(a);
  send(a, 7, {2, 3});
  b.change(MirrorAction::fail_over);
  EXPECT_EQ(send(b, 7, {4, 6}), (Outcomes{at(2), out_of_order}));
}

TEST_F(MirrorStop, new_producers_get_ids_that_the_source_has_not_issued) {
  const int64_t before = new_producer_id(b, "t");
  begin(1);
  EXPECT_LT(before, 10'000);
  EXPECT_GE(new_producer_id(b, "t"), int64_t{1} << 32);
  EXPECT_GE(new_producer_id(b, "u"), int64_t{1} << 32);
  EXPECT_EQ(new_producer_id(b, "t"), new_producer_id(b, "t"));
}

TEST_F(MirrorStop, waits_for_writers_and_for_open_transactions) {
  begin(1);
  server::ProduceResults results;
  a.spawn_client([&](Cluster& client) { return server::produce(client, 0, 30, results, 500); });
  EXPECT_FALSE(b.await_cut_over(5 * second_us));
  run_for(15);
  open_transaction();
  EXPECT_THAT(b.await_cut_over(5 * second_us).error().message, HasSubstr("a transaction is open in orders-0"));
  new_producer_id(a, "t");  // aborts it
  b.cut_over();
  b.expect_same_files(a);
}

TEST_F(MirrorStop, a_failover_aborts_the_open_transactions_and_no_later_ones) {
  Records expected = begin(2);
  open_transaction();
  b.await_copy_of(a);
  b.cut_off_from(a);
  b.change(MirrorAction::fail_over);
  expected.merge(b.write(1));
  EXPECT_EQ(b.read(), expected);
  bool is_committed = false;
  b.spawn_client([&](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client, {.transactional_id = "own"});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("own")}));
    co_await runtime::sleep_ms(20'000);
    is_committed = (co_await producer.commit()).has_value();
    co_await producer.close();
  });
  run_for(5);
  b.shut_down(b.leader());
  run_for(25);
  EXPECT_TRUE(is_committed);
  expected[5] = "own";
  EXPECT_EQ(b.read(), expected);
}

TEST_F(MirrorStop, its_topics_are_ordinary_afterward) {
  begin(2);
  EXPECT_THAT(b.alter(MirrorAction::remove).error().message, HasSubstr("moldau mirror stop m"));
  b.cut_over();
  b.change(MirrorAction::remove);
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::set_partition_count(client, topic, 2, false); }));
  run_for(1);
  server::ProduceResults results;
  b.run_client([&](Cluster& client) { return server::produce(client, 0, 1, results, 0, 1); });
  EXPECT_EQ(results.acknowledged.size(), 1U);
  b.write(1);
  // A trial may be repeated, and the topic then has the same id again.
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  a.write(3);
  b.mirror(a);
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorStop, reports_what_the_source_adds_afterward_but_not_that_it_is_gone) {
  begin(2);
  b.cut_over();
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::set_partition_count(client, topic, 2, false); }));
  run_for(35);
  EXPECT_THAT(b.status().notes, ElementsAre(HasSubstr("with 1 partition, and the source now has 2")));
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  a.create();
  run_for(35);
  EXPECT_THAT(b.status().notes, ElementsAre(HasSubstr("recreated")));
  b.cut_off_from(a);
  run_for(120);
  EXPECT_EQ(b.status().sync_error, "");
}

TEST_F(MirrorStop, a_broker_that_missed_the_deletion_of_a_trial_drops_its_records) {
  begin(3);
  b.change(MirrorAction::fail_over, {.topics = {{topic}}});
  b.write(2);
  const int away = b.leader() % 3 + 1;
  b.shut_down(away);
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  b.await_copy_of(a);
  b.change(MirrorAction::fail_over);
  b.write(4);
  b.start(away);
  b.expect_same_files(b);
}

TEST_F(MirrorStop, fails_over_and_back_twice) {
  begin(3);
  for (int round = 0; round < 4; ++round) {
    Site& lost = round % 2 == 0 ? a : b;
    Site& standby = round % 2 == 0 ? b : a;
    lost.commit("g", lost.end_offset());
    standby.await_copy_of(lost);
    run_for(12);
    standby.cut_off_from(lost);
    const int64_t common_end = lost.end_offset();
    lost.write(4);
    lost.commit("g", common_end + 4);
    standby.change(MirrorAction::fail_over);
    EXPECT_EQ(standby.committed("g").offset, common_end);
    standby.write(2 + round * 2);
    standby.commit("g", common_end + 1);
    a.world.wire().heal();
    if (round == 0) lost.mirror(standby);
    lost.change(MirrorAction::start);
    EXPECT_EQ(lost.await_state("FAILED").recovery_offset, common_end);
    lost.recover();
    lost.await_copy_of(standby);
    lost.expect_same_files(standby);
    run_for(12);
    EXPECT_EQ(lost.committed("g").offset, common_end + 1);
    EXPECT_EQ(standby.status(true).topics.at(0).partitions.at(0).late_records, 0);
  }
}

TEST_F(MirrorStop, groups_that_the_source_lacks_are_moved_back_to_a_truncation) {
  begin(5);
  b.change(MirrorAction::fail_over);
  b.write(5);
  b.commit("early", 3);
  b.commit("late", 8, "note");
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::set_share_group_offsets(client, "s", {{{topic, 0}, 9}}); }));
  b.change(MirrorAction::start);
  const protocol::AlterMirrorRequest request{.name = "m", .topics = {{.name = topic, .truncations = {{0, 0, 5}}}}};
  EXPECT_THAT(b.ask([&](Cluster& client) { return client::rewind_mirror_groups(client, request); }).value(),
              UnorderedElementsAre("late", "s"));
  EXPECT_EQ(b.committed("early").offset, 3);
  EXPECT_EQ(b.committed("late").offset, 5);
  EXPECT_EQ(b.committed("late").metadata, "note");
  EXPECT_EQ(b.ask([](Cluster& client) { return client::share_group_offsets(client, "s"); }).value().at(0).offset, 5);
}

TEST(MirrorTiers, a_tiered_copy_uploads_and_recovers) {
  TwoClusters world(
      1,
      "moldau.remote.store=/store\nremote.log.manager.task.interval.ms=1000\nmoldau.remote.backup.interval.ms=5000\n"
      "rlmm.config.remote.log.metadata.topic.num.partitions=1\nlog.segment.delete.delay.ms=0\n");
  auto& [a, b] = world;
  const Configs settings{{"topic.config.remote.storage.enable", "true"},
                         {"topic.config.local.retention.bytes", "1"},
                         {"topic.config.internal.segment.bytes", "2000"}};
  const auto expect_uploaded_copy = [&] {
    b.await_copy_of(a);
    world.run_for(30);
    for (const int id : {1, 2, 3}) EXPECT_FALSE(b.stored(id).contains(0));
    EXPECT_EQ(b.read(), a.read());
  };
  world.begin(100, {}, settings);
  b.shut_down(b.leader());
  a.write(100);
  for (const int id : {1, 2, 3})
    if (!b.machine(id).is_running()) b.start(id);
  expect_uploaded_copy();

  b.change(MirrorAction::fail_over);  // a drill
  b.write(100);
  a.write(30);
  world.run_for(30);
  b.change(MirrorAction::start);
  b.recover();
  expect_uploaded_copy();

  b.change(MirrorAction::fail_over, {.topics = {{topic}}});
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  a.write(30);
  expect_uploaded_copy();
  world.run_for(600);  // the objects of the deleted topic go
  b.shut_down(b.leader());
  EXPECT_EQ(b.read(), a.read());
}

}  // namespace
}  // namespace moldau::mirrors::test
