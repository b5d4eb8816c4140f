// A mirror copies bytes, never discards by itself, and says why it cannot go on.
#include "client/admin/delete_records.h"
#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"
#include "mirrors/two_clusters_for_test.h"
#include "storage/seal.h"

namespace moldau::mirrors::test {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct MirrorCopy : ::testing::Test, TwoClusters {
  void delete_before(int64_t offset) {
    a.run_client([&](Cluster& client) -> task<void> {
      const std::map<client::TopicPartition, int64_t> offsets{{{topic, 0}, offset}};
      (void)co_await client::delete_records(client, offsets);
    });
    ASSERT_EQ(a.start_offset(), offset);
  }
  void write_keys(const Configs& records) {
    a.run_client([&](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 0});
      for (const auto& [key, value] : records) {
        client::OutgoingRecord record{.topic = topic, .partition = 0, .key = to_bytes(key)};
        if (!value.empty()) record.value = to_bytes(value);
        EXPECT_TRUE(co_await producer.send(std::move(record)));
        co_await producer.flush();
      }
      co_await producer.close();
    });
  }
  void reassign(const std::vector<int32_t>& replicas) {
    EXPECT_TRUE(a.ask([&](Cluster& client) { return client::reassign(client, {{{topic, 0}, replicas}}); }));
    a.await_isr(replicas.size());
  }
  // As if the source had been restored from a snapshot, and had written another record since.
  void rewrite_last_batch_at_source() {
    for (const int id : {1, 2, 3}) {
      runtime::simulated::InodePtr file;
      ASSERT_EQ(a.machine(id).disk.find("/data/orders-0/00000000000000000000.log", file), 0);
      const MutableByteView batch = std::span(file->cached).last(a.stored(id).rbegin()->second.size());
      batch[batch.size() - 2] ^= std::byte{1};
      protocol::RecordBatchHeader header = protocol::read_batch_header(batch);
      header.crc = protocol::batch_crc(batch);
      protocol::write_batch_header(batch, header);
      file->durable = file->cached;
    }
  }
  // The source loses `count` records that the mirror has.
  Records lose_in_unclean_election(int count) {
    a.configure("min.insync.replicas", "1");
    const int leader = a.leader();
    const int stale = leader % 3 + 1;
    reassign({leader, stale});
    a.shut_down(stale);
    Records lost = a.write(count);
    b.await_copy_of(a);
    a.configure("unclean.leader.election.enable", "true");
    a.kill(leader);
    a.start(stale);
    run_for(30);
    EXPECT_EQ(a.leader(), stale);
    a.start(leader);
    EXPECT_TRUE(a.run_until_ready());
    reassign({1, 2, 3});
    return lost;
  }
};

TEST_F(MirrorCopy, keeps_bytes_offsets_and_the_topic_id_through_elections_on_both_sides) {
  begin(20);
  for (Site* site : {&a, &b, &a}) {
    const int leader = site->leader();
    site->shut_down(leader);
    a.write(10);
    b.await_copy_of(a);
    site->start(leader);
    site->await_isr();
  }
  b.expect_same_files(a);
  const auto id_at = [](Site& site) {
    return site.ask([](Cluster& client) { return client.topic(topic); }).value()->id;
  };
  EXPECT_EQ(id_at(b), id_at(a));
}

TEST_F(MirrorCopy, begins_at_the_log_start_offset_and_follows_it) {
  a.create();
  a.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 1000});
    for (int i = 0; i < 20; ++i) {
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("v")}));
      if (i % 10 == 9) co_await producer.flush();
    }
    co_await producer.close();
  });
  delete_before(15);  // within a batch
  b.mirror(a);
  b.await([](const client::MirrorPartition& partition) {
    return partition.start_offset == 15 && partition.end_offset == 20;
  });
  run_for(100);  // it falls asleep
  delete_before(20);
  b.await([](const client::MirrorPartition& partition) { return partition.start_offset == 20; });
  const Records later = a.write(3);
  b.await_copy_of(a);
  b.await_isr();
  EXPECT_EQ(b.read(), later);
}

TEST_F(MirrorCopy, sleeps_while_the_source_is_idle) {
  begin(5);
  run_for(100);
  for (const int id : {1, 2, 3}) {
    runtime::simulated::InodePtr file;
    ASSERT_EQ(b.machine(id).disk.find("/data/.moldau_seal", file), 0);
    EXPECT_NE(storage::decode_seal(as_text(file->cached)).value().find(topic, 0)->summary, nullptr);
  }
  EXPECT_EQ(b.partition().lag_ms, 0);
  a.write(5);
  b.await_copy_of(a);
  b.expect_same_files(a);
}

// The response to the comparison is then of no use, and an idle source has nothing to add to it.
TEST(MirrorSleep, may_begin_while_the_last_batch_is_being_compared) {
  TwoClusters clusters(1, "moldau.partition.sleep.ms=2000\n");
  auto& [a, b] = clusters;
  clusters.begin(5);
  for (const int from : {1, 2, 3})
    for (const int to : {1, 2, 3})
      a.world.wire().set_faults(a.host_of(from), b.host_of(to), {.min_latency_us = 200'000, .max_latency_us = 200'000});
  for (int64_t delay_us = 0; delay_us < 4 * second_us && !HasFailure(); delay_us += 100'000) {
    clusters.run_for(30);  // a partition that is woken sooner stays awake for longer
    b.change(MirrorAction::pause);
    b.read();
    a.world.run_for(delay_us);
    b.change(MirrorAction::resume);
    b.await_state("MIRRORING");
  }
}

TEST_F(MirrorCopy, refuses_every_write_of_its_own) {
  begin(5);
  b.run_client([](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(
        client, {.transactional_id = "t", .producer_options = {.delivery_timeout_ms = 3000}});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("v")}));
    EXPECT_FALSE(co_await producer.flush());
    EXPECT_TRUE(co_await producer.abort());
    EXPECT_TRUE(co_await producer.init());  // the coordinator does not wait to write a marker
    co_await producer.close();
    const std::map<client::TopicPartition, int64_t> offsets{{{topic, 0}, 3}};
    (void)co_await client::delete_records(client, offsets);
    EXPECT_THAT((co_await client::delete_topic(client, topic)).error().message, HasSubstr("moldau mirror stop m"));
    EXPECT_THAT((co_await client::set_partition_count(client, topic, 2, false)).error().message,
                HasSubstr("is mirrored"));
    const std::vector<client::ConfigChange> changes{{"moldau.mirror.state", "STOPPED"}};
    EXPECT_FALSE(co_await client::alter_topic_configs(client, topic, changes, false));
    const std::vector<client::ConfigChange> address{{"moldau.mirror.m.bootstrap.servers", "elsewhere:1"}};
    EXPECT_FALSE(co_await client::alter_broker_configs(client, std::nullopt, address));
  });
  EXPECT_EQ(b.start_offset(), 0);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, lets_a_consumer_that_is_ahead_wait) {
  begin(5);
  b.change(MirrorAction::pause);
  const Records later = a.write(5);
  Records read;
  b.spawn_client([&](Cluster& client) -> task<void> {
    client::Fetcher fetcher(client, {});
    fetcher.assign({topic, 0}, 8);
    while (read.size() < 2)
      for (const auto polled = co_await fetcher.poll(200); const auto& partition : polled.value()) {
        EXPECT_FALSE(partition.error);
        for (const auto& record : partition.records) read[record.offset] = as_text(*record.value);
      }
  });
  run_for(5);
  EXPECT_EQ(b.status(true).topics.at(0).partitions.at(0).source_end_offset, 10);
  b.change(MirrorAction::resume);
  run_for(5);
  EXPECT_EQ(read, Records(later.find(8), later.end()));
}

TEST_F(MirrorCopy, keeps_to_its_throttle) {
  a.create();
  a.write(400);
  b.mirror(a, {{"throttled.rate", "2048"}});
  run_for(5);
  const client::MirrorPartition slow = b.partition();
  EXPECT_GT(slow.end_offset, 50);
  EXPECT_LT(slow.end_offset, 250);
  EXPECT_EQ(slow.source_end_offset, 400);
  EXPECT_GT(slow.lag_ms, 3000);
  b.change(MirrorAction::update, {.settings = {{"throttled.rate", std::nullopt}}});
  run_for(1);
  EXPECT_EQ(b.partition().end_offset, 400);
}

TEST_F(MirrorCopy, a_new_leader_knows_how_far_it_is_behind) {
  a.create();
  a.write(1000);
  run_for(100);
  b.mirror(a, {{"throttled.rate", "1024"}});
  run_for(5);
  b.shut_down(b.leader());
  const client::MirrorPartition slow = b.await_state("MIRRORING");
  ASSERT_LT(slow.end_offset, slow.source_end_offset);
  EXPECT_GT(slow.lag_ms, 100'000);
}

TEST_F(MirrorCopy, waits_for_as_long_as_it_only_gets_its_last_batch_again) {
  a.create();
  a.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 0});
    for (int i = 0; i < 3; ++i) {
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = Bytes(40'000)}, [](const auto&) {}));
      co_await producer.flush();
    }
    co_await producer.close();
  });
  b.mirror(a, {{"throttled.rate", "1024"}});
  b.await([](const client::MirrorPartition& partition) { return partition.end_offset == 1; });
  b.shut_down(b.leader());
  run_for(10);
  EXPECT_EQ(b.partition().state, "WAITING");
  EXPECT_EQ(b.await_state("MIRRORING").end_offset, 2);
}

TEST_F(MirrorCopy, keeps_what_the_source_lost_until_it_is_told_to_recover) {
  Records all = begin(10);
  const Records lost = lose_in_unclean_election(5);
  all.insert(lost.begin(), lost.end());
  EXPECT_EQ(b.await_state("FAILED").recovery_offset, 10);
  a.write(20);  // the source is longer again
  b.shut_down(b.leader());
  run_for(60);
  EXPECT_EQ(b.await_state("FAILED").recovery_offset, 10);
  EXPECT_THAT(b.problems(b.leader()), Contains(HasSubstr("orders-0 is FAILED")));
  EXPECT_EQ(b.read(), all);
  EXPECT_THAT(b.await_cut_over().error().message, HasSubstr("FAILED"));

  const auto refused = b.alter(MirrorAction::recover,
                               {.topics = {{.name = topic, .truncations = {{0, b.partition().leader_epoch, 10}}}}});
  EXPECT_THAT(refused->notes, Contains(HasSubstr("Not all replicas")));
  for (const int id : {1, 2, 3})
    if (!b.machine(id).is_running()) b.start(id);
  b.recover();
  b.await_copy_of(a);
  b.expect_same_files(a);
  run_for(5);
  EXPECT_THAT(b.problems(b.leader()), IsEmpty());
}

TEST_F(MirrorCopy, copies_a_diverged_compacted_log_again) {
  a.create({{"cleanup.policy", "compact"}});
  write_keys({{"a", "1"}, {"b", "1"}});
  b.mirror(a);
  b.await_copy_of(a);
  b.change(MirrorAction::fail_over);
  b.configure("cleanup.policy", "delete");
  b.write(2);
  b.change(MirrorAction::start);
  run_for(40);
  EXPECT_EQ(b.await_state("FAILED").recovery_offset, 0);
  b.recover();
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, notices_other_bytes_in_the_same_leader_epoch) {
  begin(5, {{"internal.segment.bytes", "100000"}});
  b.change(MirrorAction::pause);
  rewrite_last_batch_at_source();
  run_for(100);
  a.write(3);
  b.change(MirrorAction::resume);
  EXPECT_THAT(b.await_state("FAILED").reason, HasSubstr("other records at offset 4"));
  run_for(100);
  EXPECT_EQ(b.await_state("FAILED").end_offset, 5);
  b.recover();
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, a_follower_that_misses_a_recovery_drops_its_old_log) {
  begin(5, {{"internal.segment.bytes", "100000"}});
  b.change(MirrorAction::pause);
  rewrite_last_batch_at_source();
  run_for(100);
  a.write(3);
  b.change(MirrorAction::resume);
  const client::MirrorPartition failed = b.await_state("FAILED");
  const int leader = b.leader();
  const int controller = b.ask(client::describe_quorum).value().leader_id;
  const int follower = leader % 3 + 1 != controller ? leader % 3 + 1 : controller % 3 + 1;
  // It is still in the ISR, but hears nothing.
  for (const int id : {1, 2, 3})
    if (id != follower) a.world.wire().block_both(b.host_of(follower), b.host_of(id));
  b.run_client([&](Cluster& client) -> task<void> {
    const protocol::AlterMirrorRequest request{
        .name = "m",
        .action = std::to_underlying(MirrorAction::recover),
        .topics = {{.name = topic, .truncations = {{0, failed.leader_epoch, 0}}}}};
    const client::BrokerPtr broker = (co_await client.broker(leader)).value();
    EXPECT_THAT((co_await broker->call<protocol::AlterMirrorResponse>(request))->message.changed_topics,
                Contains(topic));
  });
  b.kill(follower);
  a.world.wire().heal();
  run_for(20);
  EXPECT_THAT(b.partition().reason, HasSubstr("Bring it back"));
  b.shut_down(leader);
  b.start(leader);
  run_for(20);
  b.start(follower);
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, a_crash_during_a_recovery_is_not_taken_for_corruption) {
  begin(5);
  for (const int64_t offset : {5, 0})
    for (const int64_t delay_us : {0, 2'000, 5'000, 20'000, 500'000}) {
      SCOPED_TRACE(fmt::format("offset {}, {} us", offset, delay_us));
      b.change(MirrorAction::fail_over);
      b.write(5);
      b.change(MirrorAction::start);
      b.await_isr();
      run_for(10);
      ASSERT_TRUE(b.alter(MirrorAction::recover,
                          {.topics = {{.name = topic, .truncations = {{0, b.partition().leader_epoch, offset}}}}}));
      a.world.run_for(delay_us);
      for (const int id : {1, 2, 3}) b.kill(id);
      for (const int id : {1, 2, 3}) b.start(id);
      ASSERT_TRUE(b.run_until_ready());
      if (b.await([](const auto& partition) { return partition.state != "WAITING"; }).state == "FAILED") b.recover();
      ASSERT_FALSE(HasFailure());
      b.await_copy_of(a);
      b.expect_same_files(a);
    }
}

TEST_F(MirrorCopy, does_not_wait_for_a_follower_that_has_seen_the_recovery) {
  begin(5);
  b.change(MirrorAction::fail_over);
  b.write(2);
  b.change(MirrorAction::start);
  b.recover();
  run_for(20);
  b.shut_down(b.leader());
  a.write(2);
  b.await_copy_of(a);
}

TEST_F(MirrorCopy, waits_while_its_disk_is_full) {
  begin(5);
  for (const int id : {1, 2, 3}) b.machine(id).disk.capacity_bytes = b.machine(id).disk.used_bytes() + 20'000;
  run_for(20);
  a.write(400);
  EXPECT_THAT(b.await_state("WAITING").reason, HasSubstr("full"));
  run_for(70);
  EXPECT_THAT(b.problems(b.leader()), Contains(HasSubstr("is full")));
  EXPECT_FALSE(b.await_cut_over(5 * second_us));
  for (const int id : {1, 2, 3}) b.machine(id).disk.capacity_bytes = UINT64_MAX;
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, says_what_to_do_about_a_corrupt_source) {
  begin(5, {{"internal.segment.bytes", "100000"}});
  b.change(MirrorAction::pause);
  a.write(3);
  run_for(100);  // until it is no longer cached
  for (const int id : {1, 2, 3}) {
    runtime::simulated::InodePtr file;
    ASSERT_EQ(a.machine(id).disk.find("/data/orders-0/00000000000000000000.log", file), 0);
    a.machine(id).disk.flip_bit("/data/orders-0/00000000000000000000.log", file->cached.size() - 2, 0);
  }
  b.change(MirrorAction::resume);
  b.await([](const client::MirrorPartition& partition) { return partition.reason.contains("Repair"); });
  EXPECT_LE(b.end_offset(), 7);
}

TEST_F(MirrorCopy, fails_if_the_source_has_deleted_what_it_lacks) {
  const Records first = begin(5);
  b.cut_off_from(a);
  a.write(10);
  delete_before(12);
  run_for(100);
  EXPECT_EQ(b.partition().state, "WAITING");
  EXPECT_GT(b.partition().lag_ms, 90'000);
  EXPECT_THAT(b.problems(b.leader()), Contains(HasSubstr("mirror m does not copy 1 partition")));
  a.world.wire().heal();
  EXPECT_THAT(b.await_state("FAILED").reason, HasSubstr("deleted offsets 5 to 11"));
  EXPECT_EQ(b.read(), first);
  b.recover();
  b.await_copy_of(a);
  b.await_isr();
  EXPECT_EQ(b.read(), a.read());
}

TEST_F(MirrorCopy, fails_if_it_may_have_missed_a_tombstone) {
  a.create({{"cleanup.policy", "compact"},
            {"delete.retention.ms", "5000"},
            {"segment.ms", "1000"},
            {"min.cleanable.dirty.ratio", "0"}});
  write_keys({{"gone", "1"}, {"kept", "1"}});
  b.mirror(a);
  b.await_copy_of(a);
  b.change(MirrorAction::pause);
  write_keys({{"gone", ""}});
  for (int i = 0; i < 4; ++i) {
    run_for(10);
    write_keys({{"kept", "2"}});
  }
  ASSERT_FALSE(a.read().contains(2));
  b.shut_down(b.leader());  // the new leader knows only when it last appended
  b.change(MirrorAction::resume);
  EXPECT_THAT(b.await_state("FAILED").reason, HasSubstr("tombstones"));
  for (const int id : {1, 2, 3})
    if (!b.machine(id).is_running()) b.start(id);
  b.recover();
  b.await_copy_of(a);
  b.await_isr();
  for (const int id : {1, 2, 3}) EXPECT_FALSE(b.stored(id).contains(0));
}

TEST_F(MirrorCopy, never_splices_a_topic_that_was_recreated) {
  const Records first = begin(5);
  a.commit("g", 4);
  run_for(6);
  EXPECT_TRUE(a.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  EXPECT_THAT(b.await_state("FAILED").reason, HasSubstr("no longer has"));
  a.create({{"retention.ms", "1000000"}});
  a.write(10);
  a.commit("g", 1);
  const auto failed =
      b.await([](const client::MirrorPartition& partition) { return partition.reason.contains("recreated"); });
  EXPECT_EQ(failed.recovery_offset, -1);
  run_for(40);
  EXPECT_EQ(b.read(), first);
  EXPECT_EQ(b.committed("g").offset, 4);
  EXPECT_NE(b.config("retention.ms"), "1000000");

  b.change(MirrorAction::fail_over, {.topics = {{topic}}});
  EXPECT_TRUE(b.ask([](Cluster& client) { return client::delete_topic(client, topic); }));
  b.await_copy_of(a);
  b.expect_same_files(a);
}

TEST_F(MirrorCopy, takes_nothing_from_another_cluster_at_the_same_address) {
  const Records first = begin(5);
  Site other(b, "");
  ASSERT_TRUE(other.run_until_ready());
  other.create();
  other.write(10);
  for (const int id : {1, 2, 3})
    for (const int own : {1, 2, 3}) a.world.wire().misdirect(b.host_of(own), a.host_of(id), other.host_of(id));
  for (const int id : {1, 2, 3}) a.shut_down(id);
  b.await([](const client::MirrorPartition& partition) { return partition.reason.contains("another cluster"); });
  EXPECT_EQ(b.read(), first);
  EXPECT_THAT(b.alter(MirrorAction::update, Site::from(other)).error().message, HasSubstr("another cluster"));
  a.world.wire().clear_misdirections();
  for (const int id : {1, 2, 3}) a.start(id);
  ASSERT_TRUE(a.run_until_ready());
  a.write(5);
  b.await_copy_of(a);
  b.expect_same_files(a);
  for (const int id : {1, 2, 3}) other.kill(id);
}

}  // namespace
}  // namespace moldau::mirrors::test
