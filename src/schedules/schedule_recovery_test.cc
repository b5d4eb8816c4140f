// Exactly-once delivery across power losses, and after data loss in the schedule partition, the journal or the target.
#include "protocol/topic_name.h"
#include "schedules/schedule_for_test.h"

namespace moldau::schedules {
namespace {

// Uses a single shard, so that a scenario can modify logs directly.
struct CrashingMachine : replicas::Machine {
  explicit CrashingMachine(uint64_t seed = 1) : Machine(seed, 1) {}

  // Simulates a power loss when the scenario ends.
  void run_until_crash(const server::Scenario& scenario) {
    bool has_ended = false;
    run_and_crash([&](TestBroker& broker) { return run_scenario(broker, scenario, has_ended); }, has_ended,
                  durable_node_configs);
  }
  void expect_target(Values expected, int64_t from = 0) {
    run([&](TestBroker& broker) { return compare(broker, expected, from); }, durable_node_configs);
  }

 private:
  static task<void> run_scenario(TestBroker& broker, const server::Scenario& scenario, bool& has_ended) {
    co_await scenario(broker);
    has_ended = true;
    co_await sleep_ms(100'000);
  }
  static task<void> compare(TestBroker& broker, const Values& expected, int64_t from) {
    Consumer consumer{broker, from};
    EXPECT_EQ(co_await consumer.read(70'000), expected);
  }
};

delivery::ScheduleProducer producer_of(TestBroker& broker) { return {*log_of(broker, "s").topic_id(), 0}; }

replicas::Partition& journal_of(TestBroker& broker) {
  const auto index = static_cast<int32_t>(producer_of(broker).hash() % delivery::journal_partitions);
  return *replicas::find(broker, std::string(protocol::schedule_state_topic), index);
}

// Delivers "a", "b" and "c" one by one, and leaves "late" pending.
task<void> deliver_three(TestBroker& broker) {
  co_await create_topics(broker);
  co_await write(broker, "late", deliver_after(60'000));
  for (const char* value : {"a", "b", "c"}) {
    co_await write(broker, value);
    co_await sleep_ms(500);
  }
}

// Even records become due within ten seconds, in `steps` batches; odd records after a minute.
task<void> write_alternating(TestBroker& broker, int count, int steps) {
  co_await create_topics(broker);
  std::vector<std::pair<std::string, Pairs>> records;
  for (int i = 0; i < count; ++i)
    records.emplace_back(std::to_string(i), deliver_after(i % 2 == 0 ? i * steps / count * (10'000 / steps) : 60'000));
  EXPECT_EQ(co_await write_batch(broker, std::move(records), {.codec = protocol::Codec::lz4}), ErrorCode::none);
  co_await sleep_ms(11'000);
}

Values even_then_odd(int count) {
  Values values;
  for (const int first : {0, 1})
    for (int i = first; i < count; i += 2) values.push_back(std::to_string(i));
  return values;
}

task<void> deliver_for(TestBroker& broker, int64_t duration_ms) {
  co_await create_topics(broker, {}, {{"max.message.bytes", "200"}});
  (void)co_await write_batch(broker, {{"c", deliver_after(15)}, {"a", {}}, {"b", {}}, {"d", deliver_after(15)}});
  co_await sleep_ms(duration_ms);
}

TEST(ScheduleRecovery, power_loss_at_any_time_causes_no_loss_or_duplicates) {
  for (int64_t crash_ms = 0; crash_ms < 40; crash_ms += 4) {
    CrashingMachine machine(static_cast<uint64_t>(crash_ms));
    machine.run_until_crash([crash_ms](TestBroker& broker) { return deliver_for(broker, crash_ms); });
    machine.expect_target({"a", "b", "c", "d"});
  }
}

TEST(ScheduleRecovery, last_batch_is_not_redelivered_after_target_deletes_it) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    (void)co_await write_batch(broker, {{"deleted", {}}, {"late", deliver_after(60'000)}});
    storage::Log& target = log_of(broker, "t");
    while (target.high_watermark() == Offset(0)) co_await sleep_ms(1);
    const Offset intent_end = journal_of(broker).log().log_end_offset();
    EXPECT_TRUE(co_await target.roll());
    co_await replicas::delete_records(broker, "t", 0, 1);
    co_await sleep_ms(40'000);
    EXPECT_TRUE(co_await broker.broker().replicas.environment.files().sync_directory(target.directory()));
    EXPECT_TRUE(co_await journal_of(broker).log().truncate_to(intent_end));
  });
  machine.expect_target({"late"}, 1);
}

TEST(ScheduleRecovery, new_leader_fences_previous_leader_before_reading_journal) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await deliver_three(broker);
    co_await replicas::delete_topic(broker, "t");  // so the next leader has nothing else to write
  });
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await sleep_ms(3'000);
    Bytes entry = replicas::single_record_batch(
        as_bytes("key"), std::nullopt,
        {.producer_id = producer_of(broker).id(0), .producer_epoch = ProducerEpoch(0), .base_sequence = 99});
    const auto appended = co_await journal_of(broker).append(entry, {.produce_version = 12});
    EXPECT_EQ(appended.error, ErrorCode::invalid_producer_epoch);
  });
}

TEST(ScheduleRecovery, fragmented_progress_survives_multi_part_snapshots) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) { return write_alternating(broker, 32'000, 10); });
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await write(broker, "expired", {{"moldau.expire.at", "1"}});
    co_await sleep_ms(3'000);
    EXPECT_EQ((co_await status(broker)).waiting_count, 16'000);
  });
  machine.expect_target(even_then_odd(32'000));
}

TEST(ScheduleRecovery, recovers_truncated_journal_from_target) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await deliver_three(broker);
    EXPECT_TRUE(co_await journal_of(broker).log().truncate_to(Offset(3)));
  });
  machine.expect_target({"a", "b", "c", "late"});
}

TEST(ScheduleRecovery, recovers_corrupt_journal_part_from_target) {
  CrashingMachine machine;
  std::string path;
  uint64_t size_bytes = 0;
  const server::Scenario scenario = [&](TestBroker& broker) -> task<void> {
    co_await write_alternating(broker, 3'000, 2);
    co_await write(broker, "expired", {{"moldau.expire.at", "1"}});
    co_await sleep_ms(1'000);
    path = journal_of(broker).log().directory() + "/00000000000000000000.log";
    size_bytes = journal_of(broker).log().size_bytes();
  };
  machine.run(scenario, durable_node_configs);
  machine.node.disk.flip_bit(path, size_bytes - 1'000, 0);
  machine.expect_target(even_then_odd(3'000));
}

TEST(ScheduleRecovery, a_deleted_journal_is_recreated) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await deliver_three(broker);
    co_await replicas::delete_topic(broker, std::string(protocol::schedule_state_topic));
    co_await write(broker, "d");
    co_await sleep_ms(3'000);
    co_await replicas::delete_topic(broker, std::string(protocol::schedule_state_topic));
  });
  machine.expect_target({"a", "b", "c", "d", "late"});
}

task<void> truncate_target(TestBroker& broker, int64_t end_offset) {
  co_await deliver_three(broker);
  EXPECT_TRUE(co_await log_of(broker, "t").truncate_to(Offset(end_offset)));
}

TEST(ScheduleRecovery, redelivers_records_lost_by_target) {
  for (const int64_t end_offset : {0, 1}) {
    CrashingMachine machine;
    machine.run_until_crash([end_offset](TestBroker& broker) { return truncate_target(broker, end_offset); });
    machine.expect_target({"a", "b", "c", "late"});
  }
}

TEST(ScheduleRecovery, new_records_at_truncated_offsets_are_delivered) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await deliver_three(broker);
    EXPECT_TRUE(co_await log_of(broker, "s").truncate_to(Offset(2)));
  });
  machine.run_until_crash([](TestBroker& broker) { return write(broker, "new", deliver_after(30'000)); });
  machine.expect_target({"a", "b", "c", "new", "late"});
}

TEST(ScheduleRecovery, corrupt_record_is_not_delivered_and_does_not_block_others) {
  CrashingMachine machine;
  machine.run_until_crash([&machine](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    co_await write(broker, std::string(100, 'x'), deliver_after(500));
    co_await write(broker, "sound", deliver_after(500));
    co_await sleep_ms(100);
    machine.node.disk.flip_bit("/a/s-0/00000000000000000000.log", 100, 0);
    EXPECT_THAT(co_await Consumer{broker}.read(3'000), ElementsAre("sound"));
    EXPECT_THAT((co_await status(broker)).first_undeliverable, HasSubstr("offset 0: the log is corrupt"));
  });
}

TEST(ScheduleRecovery, failed_batches_release_transfer_budget) {
  CrashingMachine().run_until_crash([](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    {
      const auto target = replicas::find(broker, "t", 0)->shared_from_this();
      const runtime::Mutex::Guard append_guard = co_await target->lock_appends();
      for (const char* topic : {"a", "b", "c", "d"}) {
        co_await replicas::create(broker, topic, 1,
                                  {{"moldau.schedule.target", "t"}, {"moldau.schedule.delay.ms", "60000"}});
        for (int i = 0; i < 4; ++i) (void)co_await replicas::produce(broker, topic, 0, std::string(750'000, 'x'));
        co_await set_topic_config(broker, topic, "moldau.schedule.delay.ms", "0");
      }
      co_await sleep_ms(3'000);
      co_await replicas::delete_topic(broker, "t");
      co_await replicas::create(broker, "t", 1);
    }
    co_await sleep_ms(10'000);
    EXPECT_EQ(log_of(broker, "t").high_watermark(), Offset(16));
  });
}

TEST(ScheduleRecovery, offsets_from_divergent_leader_epoch_are_not_treated_as_delivered) {
  CrashingMachine machine;
  machine.run(deliver_three, durable_node_configs);
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await sleep_ms(1'000);
    SourcePartition source(replicas::find(broker, "s", 0)->shared_from_this());
    source.record_previous_epoch(0, 0);
    source.record_previous_epoch(1, 3);
    EXPECT_EQ(source.untruncated_offsets(delivery::OffsetSet({0, 9}), 0).count(), 4);
    EXPECT_EQ(source.untruncated_offsets(delivery::OffsetSet({0, 9}), 1).count(), 3);
  });
}

TEST(ScheduleRecovery, drops_intent_record_superseded_by_smaller_batches) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {}, {{"max.decompressed.message.bytes", "1000"}});
    const Offset intent_offset = journal_of(broker).log().log_end_offset();
    (void)co_await write_batch(broker, {{"a", {}}, {std::string(2'000, 'x'), {}}, {"late", deliver_after(30'000)}},
                               {.codec = protocol::Codec::gzip});
    co_await sleep_ms(1'000);
    co_await set_topic_config(broker, "t", "max.decompressed.message.bytes", "3000");
    co_await sleep_ms(3'000);
    EXPECT_TRUE(co_await journal_of(broker).log().truncate_to(intent_offset + 1));
  });
  machine.expect_target({"a", std::string(2'000, 'x'), "late"});
}

TEST(ScheduleRecovery, detects_loss_even_if_other_producers_refill_target) {
  CrashingMachine machine;
  machine.run_until_crash([](TestBroker& broker) { return truncate_target(broker, 0); });
  machine.run_until_crash([](TestBroker& broker) -> task<void> {
    co_await sleep_ms(2'000);
    co_await set_topic_config(broker, "t", "retention.ms", "-1");  // the following records have old timestamps
    for (int i = 0; i < 3; ++i) (void)co_await replicas::produce(broker, "t", 0, "x");
    EXPECT_THAT(co_await Consumer{broker}.read(10'000), ElementsAre("x", "x", "x", "a", "b", "c"));
  });
}

}  // namespace
}  // namespace moldau::schedules
