// Test helpers: a simulated cluster that backs itself up, loses all disks, and is restored onto node 1. Its methods run
// the world until they finish.
#pragma once

#include <gmock/gmock.h>

#include "client/admin/reassignments.h"
#include "client/admin/topics.h"
#include "client/fetcher.h"
#include "client/transactional_producer.h"
#include "server/cluster_for_test.h"
#include "tiers/catalog/tail.h"
#include "tiers/restore/restore.h"

namespace moldau::tiers::test {

using client::Cluster;
using runtime::task;
using Configs = std::vector<std::pair<std::string, std::string>>;
using Values = std::map<int64_t, std::string>;  // by offset

struct Replay {
  Values values;
  std::map<std::string, std::string> table;  // the last value of each key that has one
  int64_t start = -1;
  int64_t end = -1;  // -1 if it was not reached
};

class LostCluster : public server::TestCluster {
 public:
  static constexpr int64_t interval_us = 1'000'000;

  // Has the topics `events`, which is tiered, and `table`, which is compacted. Segments hold about 20 records.
  explicit LostCluster(int brokers = 1, uint64_t seed = 1, std::string more_properties = {})
      : TestCluster(brokers, seed, properties_of(brokers) + more_properties, Controllers::first_broker,
                    {.block_bytes = 1000, .deleted_topic_delay_ms = 2'000}),
        brokers_(brokers) {
    EXPECT_TRUE(run_until_ready());
    create("events", {{"remote.storage.enable", "true"}, {"local.retention.bytes", "1"}, {"retention.ms", "-1"}});
    create("table",
           {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.01"}, {"delete.retention.ms", "2000"}});
  }

  void create(const std::string& topic, Configs configs) {
    configs.insert(configs.end(), {{"internal.segment.bytes", "4000"}, {"moldau.durable.acks", "true"}});
    run_client([&](Cluster& client) -> task<void> {
      const auto created = co_await client::create_topic(
          client,
          {.name = topic, .partitions = 1, .replication_factor = static_cast<int16_t>(brokers_), .configs = configs});
      EXPECT_TRUE(created) << created.error().to_string();
      co_await runtime::sleep_ms(100);
    });
  }

  client::OutgoingRecord next_record(const std::string& topic, std::string_view label = "") {
    ++count_;
    return {.topic = topic,
            .partition = 0,
            .key = to_bytes(fmt::format("key-{}", count_ % 7)),
            .value = to_bytes(fmt::format("{}{:-<120}", label, count_))};
  }
  // Writes one batch per record, and returns the values.
  Values write(const std::string& topic, int count, std::function<void(client::OutgoingRecord&)> change = {}) {
    Values written;
    run_client([&](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 0, .allow_auto_create = false});
      for (int i = 0; i < count; ++i) {
        client::OutgoingRecord record = next_record(topic);
        if (change) change(record);
        const std::string value(as_text(record.value.value_or(Bytes())));
        EXPECT_TRUE(co_await producer.send(record, [&](const client::client_result<client::RecordMetadata>& delivery) {
          ASSERT_TRUE(delivery) << delivery.error().to_string();
          written[delivery->offset] = value;
        }));
        co_await producer.flush();
      }
      co_await producer.close();
    });
    return written;
  }

  // Reads from `from`, or else from the log start offset, until the high watermark or for five seconds.
  Replay read(const std::string& topic, client::Isolation isolation = client::Isolation::read_committed,
              int64_t from = -1) {
    Replay replay;
    run_client([&](Cluster& client) -> task<void> {
      const auto start = co_await client::find_offsets(client, {{{topic, 0}, client::earliest_offset}});
      if (!start || start->front().error) co_return;
      replay.start = start->front().offset;
      client::Fetcher fetcher(client, {.isolation = isolation});
      fetcher.assign({topic, 0}, std::max(from, replay.start));
      for (const int64_t deadline_us = world.now_us() + 5 * second_us;
           world.now_us() < deadline_us && replay.end < 0;) {
        const auto polled = co_await fetcher.poll(100);
        for (const client::FetchedPartition& fetched : polled.value_or(std::vector<client::FetchedPartition>())) {
          for (const client::FetchedRecord& record : fetched.records) {
            const std::string key(as_text(*record.key));
            replay.table[key] = replay.values[record.offset] = as_text(record.value.value_or(Bytes()));
            if (!record.value) replay.table.erase(key);
          }
          if (!fetched.error && fetched.next_offset == fetched.high_watermark) replay.end = fetched.next_offset;
        }
        co_await runtime::sleep_ms(10);
      }
    });
    return replay;
  }

  // Waits until these are the replicas, and the first one leads.
  void assign(const std::string& topic, std::vector<int32_t> replicas) {
    run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::reassign(client, {{{topic, 0}, replicas}}));
      while (true) {
        (void)co_await client::elect_leaders(client, client::ElectionType::preferred, {{topic, 0}});
        co_await runtime::sleep_ms(200);
        const auto response = co_await client.metadata(std::vector<std::string>{topic});
        if (!response || response->topics[0].partitions.empty()) continue;
        const auto& partition = response->topics[0].partitions[0];
        if (partition.leader_id == replicas[0] && partition.isr_nodes.size() == replicas.size()) co_return;
      }
    });
  }

  void back_up() { world.run_for(3 * interval_us); }
  void lose_all_disks() {
    for (int id = 1; id <= brokers_; ++id) world.replace_disk(machine(id));
  }

  // Starts the restore on a machine, which stops when it is done.
  void begin_restore(Machine& machine, RestoreOptions options = {}) {
    options.quiet_ms = 2'000;
    const std::string text =
        "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
        "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093\nlog.dirs=/data\n"
        "controller.quorum.bootstrap.servers=10.0.0.1:9093\n" +
        properties_of(brokers_);
    config_ = metadata::load_node_config({.file_name = "server.properties", .file_bytes = text}).value();
    report = fail(std::string("the restore has not finished"));
    world.boot(machine,
               [this, options](runtime::Environment& environment) { return run_restore(environment, options); });
  }
  // Returns the error; empty on success.
  std::string restore(RestoreOptions options = {}, Machine* elsewhere = nullptr) {
    Machine& target = elsewhere != nullptr ? *elsewhere : machine(1);
    begin_restore(target, std::move(options));
    EXPECT_TRUE(world.run_until([&] { return !target.is_running(); }, 300 * second_us));
    return report ? "" : report.error();
  }
  void start_restored() {
    start(1);
    EXPECT_TRUE(run_until_ready());
  }
  void recover() {
    lose_all_disks();
    ASSERT_EQ(restore(), "");
    start_restored();
  }

  // The keys that contain `part`, in order.
  [[nodiscard]] std::vector<std::string> keys(std::string_view part) const {
    std::vector<std::string> found;
    for (const auto& [key, object] : bucket.objects)
      if (key.contains(part)) found.push_back(key);
    return found;
  }
  void damage(const std::string& key) { bucket.objects.at(key).bytes.at(12) ^= std::byte{1}; }

  result<RestoreReport, std::string> report;

 private:
  static std::string properties_of(int brokers) {
    return fmt::format(
        "moldau.remote.store=/store\nmoldau.remote.backup.interval.ms={1}\nremote.log.manager.task.interval.ms=500\n"
        "rlmm.config.remote.log.metadata.topic.num.partitions=2\noffsets.topic.replication.factor={0}\n"
        "transaction.state.log.replication.factor={0}\ntransaction.state.log.min.isr={2}\n"
        "transaction.state.log.num.partitions=1\nlog.cleaner.backoff.ms=200\nlog.cleaner.dedupe.buffer.size=1100000\n"
        "log.index.size.max.bytes=4096\nbroker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n",
        brokers, interval_us / 1000, std::min(brokers, 2));
  }
  task<void> run_restore(runtime::Environment& environment, RestoreOptions options) {
    report = co_await restore_cluster(environment, bucket.connect(environment), config_, std::move(options));
  }

  int brokers_;
  int count_ = 0;
  metadata::LoadedConfig config_;
};

}  // namespace moldau::tiers::test
