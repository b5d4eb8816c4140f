// Test helpers: a simulated cluster that backs itself up, loses all disks, and is restored. Its methods run
// the world until they finish.
#pragma once

#include <gmock/gmock.h>

#include "client/admin/backup.h"
#include "client/admin/configs.h"
#include "client/admin/reassignments.h"
#include "client/admin/topics.h"
#include "client/fetcher.h"
#include "client/transactional_producer.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "server/cluster_for_test.h"
#include "tiers/points/point.h"
#include "tiers/restore/topic_restore.h"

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
  // Several brokers form a static quorum, unless `controllers` says otherwise.
  explicit LostCluster(int brokers = 1, uint64_t seed = 1, std::string more_properties = {},
                       std::optional<Controllers> controllers = {})
      : TestCluster(brokers, seed, properties_of(brokers) + more_properties,
                    controllers.value_or(brokers == 1 ? Controllers::first_broker : Controllers::every_broker),
                    {.block_bytes = 1000,
                     .deleted_topic_delay_ms = 2'000,
                     .sweep_interval_ms = 20'000,
                     .audit_interval_ms = 60'000,
                     .merged_extents = 4}),
        brokers_(brokers) {
    EXPECT_TRUE(run_until_ready());
    create("events", {{"remote.storage.enable", "true"}, {"local.retention.bytes", "1"}, {"retention.ms", "-1"}});
    create("table",
           {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.01"}, {"delete.retention.ms", "2000"}});
  }

  void create(const std::string& topic, Configs configs = {}, int32_t partitions = 1) {
    configs.insert(configs.end(), {{"internal.segment.bytes", "4000"}, {"moldau.durable.acks", "true"}});
    run_client([&](Cluster& client) -> task<void> {
      const auto created = co_await client::create_topic(client, {.name = topic,
                                                                  .partitions = partitions,
                                                                  .replication_factor = static_cast<int16_t>(brokers_),
                                                                  .configs = configs});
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

  void write_batch(const std::string& topic, int count) {
    run_client([&](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 100, .allow_auto_create = false});
      for (int i = 0; i < count; ++i) EXPECT_TRUE(co_await producer.send(next_record(topic)));
      co_await producer.close();
    });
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
            const std::string key(as_text(record.key.value_or(Bytes())));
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

  void delete_topic(const std::string& topic) {
    run_client([&](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, topic)); });
  }
  void delete_records(const std::string& topic, int64_t start) {
    run_client([&](Cluster& client) -> task<void> { co_await send_delete_records(client, topic, start); });
  }
  static task<void> send_delete_records(Cluster& client, std::string topic, int64_t start) {
    protocol::DeleteRecordsRequest request{.timeout_ms = 5000};
    request.topics.push_back({.name = topic, .partitions = {{.partition_index = 0, .offset = start}}});
    const auto known = co_await client.topic(topic);
    if (!known) co_return;
    if (const auto leader = co_await client.broker((*known)->partitions[0].leader_id))
      (void)co_await (*leader)->call<protocol::DeleteRecordsResponse>(std::move(request));
  }
  // -1 if there is none.
  int64_t committed_offset(const std::string& group) {
    int64_t offset = -2;
    run_client([&](Cluster& client) -> task<void> {
      const auto offsets = co_await client::committed_offsets(client, group, client::Isolation::read_committed);
      if (offsets) offset = offsets->empty() ? -1 : offsets->front().offset;
    });
    return offset;
  }
  void commit_offset(const std::string& group, const std::string& topic, int64_t offset) {
    run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::commit_offsets(client, group, {{{topic, 0}, offset}}));
    });
  }
  // Writes a record to `events`, and the offset 1 for the group `id`. Returns the producer id.
  int64_t write_transaction(const std::string& id, bool should_commit) {
    int64_t producer_id = -1;
    run_client([&](Cluster& client) -> task<void> {
      client::TransactionalProducer producer(client, {.transactional_id = id, .timeout_ms = 900'000});
      EXPECT_TRUE(co_await producer.init());
      producer.begin();
      EXPECT_TRUE(co_await producer.send(next_record("events", id)));
      EXPECT_TRUE(co_await producer.commit_offsets(id, {{{"events", 0}, 1}}));
      EXPECT_TRUE(co_await producer.flush());
      if (should_commit) {
        EXPECT_TRUE(co_await producer.commit());
      }
      producer_id = producer.producer_id().value();
      co_await producer.close();
    });
    return producer_id;
  }
  std::string topic_config(const std::string& topic, const std::string& key) {
    std::string value;
    run_client([&](Cluster& client) -> task<void> {
      value = (co_await client::describe_topic_configs(client, {topic}, {key})).value()[topic][key].value.value_or("");
    });
    return value;
  }
  void elect_unclean(const std::string& topic) {
    run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::unclean, {{topic, 0}}));
    });
  }

  client::BackupStatus request_point(protocol::BackupAction action = protocol::BackupAction::make_point) {
    client::BackupStatus status;
    run_client([&](Cluster& client) -> task<void> {
      auto made = co_await client::request_restore_point(client, action);
      status = made ? *made : client::BackupStatus{.last_error = made.error().message};
    });
    return status;
  }
  // Waits for the uploads of segments, then makes a complete point. Returns its time.
  int64_t back_up() {
    world.run_for(2 * interval_us);
    const client::BackupStatus status = request_point();
    EXPECT_EQ(status.last_error, "");
    EXPECT_THAT(status.lacks, testing::IsEmpty());
    return status.point_timestamp;
  }
  void shut_down(int id) {
    request_stop(id);
    EXPECT_TRUE(world.run_until([&] { return !machine(id).is_running(); }, 60 * second_us));
  }
  void lose_all_disks() {
    for (int id = 1; id <= brokers_; ++id) {
      world.replace_disk(machine(id));
      machine(id).disk.max_preallocation_bytes = 4096;  // simulated files are not sparse
    }
  }

  // Starts the restore of node `id` on a machine, which stops when it is done.
  void begin_restore(Machine& machine, RestoreOptions options = {}, int id = 1) {
    options.quiet_ms = 2'000;
    const std::string text = broker_properties(id) + restored_properties;
    configs_[id] = metadata::load_node_config({.file_name = "server.properties", .file_bytes = text}).value();
    reports_[id] = fail(storage::Error(protocol::ErrorCode::none, "the restore has not finished"));
    world.boot(machine, [this, options, id](runtime::Environment& environment) {
      return run_restore(environment, options, id);
    });
  }
  // Returns the error, or the first reason that stopped the restore; empty on success.
  std::string finish_restore(Machine& machine, int id = 1) {
    EXPECT_TRUE(world.run_until([&] { return !machine.is_running(); }, 300 * second_us));
    if (!reports_[id]) return reports_[id].error().message;
    return refusal_in(report = *reports_[id]);
  }
  std::string restore(RestoreOptions options = {}, Machine* elsewhere = nullptr, int id = 1) {
    Machine& target = elsewhere != nullptr ? *elsewhere : machine(id);
    begin_restore(target, std::move(options), id);
    return finish_restore(target, id);
  }
  // Restores all nodes at the same time.
  std::string restore_all(const RestoreOptions& options = {}) {
    for (int id = 1; id <= brokers_; ++id) begin_restore(machine(id), options, id);
    std::string error;
    for (int id = 1; id <= brokers_; ++id) error += finish_restore(machine(id), id);
    return error;
  }
  void start_all() {
    for (int id = 1; id <= brokers_; ++id) start(id);
    EXPECT_TRUE(run_until_ready());
  }
  void recover(const RestoreOptions& options = {}) {
    lose_all_disks();
    ASSERT_EQ(restore_all(options), "");
    start_all();
  }
  // Like finish_restore().
  std::string restore_one_topic(const std::string& topic, const std::string& new_name,
                                CommonRestoreOptions options = {}) {
    std::string error;
    run_client([&](Cluster& client) -> task<void> {
      const auto restored =
          co_await restore_topic(client, bucket.connect(client.environment()), {options, topic, new_name});
      error = restored ? refusal_in(report = *restored) : restored.error().message;
    });
    return error;
  }

  // The keys that contain `part`, in order.
  [[nodiscard]] std::vector<std::string> keys(std::string_view part) const {
    std::vector<std::string> found;
    for (const auto& [key, object] : bucket.objects)
      if (key.contains(part)) found.push_back(key);
    return found;
  }
  // The keys of the objects whose bytes contain `text`, in order.
  [[nodiscard]] std::vector<std::string> keys_holding(std::string_view text) const {
    std::vector<std::string> found;
    for (const auto& [key, object] : bucket.objects)
      if (as_text(object.bytes).contains(text)) found.push_back(key);
    return found;
  }
  // Oldest first.
  [[nodiscard]] std::vector<PointName> points() const {
    std::vector<PointName> names;
    for (const std::string& key : keys(all_points_prefix)) names.push_back(PointName::parse(key).value());
    std::ranges::sort(names);
    return names;
  }
  void damage(const std::string& key) { bucket.objects.at(key).bytes.at(12) ^= std::byte{1}; }
  // What an operator does when the store belongs to another cluster.
  void follow_takeover_advice(int id = 1) {
    const std::string_view lead = "create the empty object ";
    const auto has_advice = [&](const std::string& problem) { return problem.contains(lead); };
    ASSERT_TRUE(world.run_until([&] { return std::ranges::any_of(problems(id), has_advice); }, 60 * second_us));
    const std::string advice = *std::ranges::find_if(problems(id), has_advice);
    const std::string key = advice.substr(advice.find(lead) + lead.size());
    bucket.objects[key.substr(0, key.find(' '))] = {};
  }

  RestoreReport report;             // of the last restore that ended without an error
  std::string restored_properties;  // appended to the file that a restore reads

 private:
  static std::string properties_of(int brokers) {
    return fmt::format(
        "moldau.remote.store=/store\nmoldau.remote.backup.interval.ms={1}\nremote.log.manager.task.interval.ms=500\n"
        "rlmm.config.remote.log.metadata.topic.num.partitions=2\noffsets.topic.replication.factor={0}\n"
        "transaction.state.log.replication.factor={0}\ntransaction.state.log.min.isr={2}\n"
        "transaction.state.log.num.partitions=1\nlog.cleaner.backoff.ms=200\nlog.cleaner.dedupe.buffer.size=1100000\n"
        "log.index.size.max.bytes=4096\nbroker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n"
        "moldau.partition.sleep.ms=0\n",
        brokers, interval_us / 1000, std::min(brokers, 2));
  }
  static std::string refusal_in(const RestoreReport& of) {
    using Outcome = RestoreReport::Outcome;
    return of.outcome == Outcome::stopped_by_losses        ? "loss: " + of.losses.front()
           : of.outcome == Outcome::stopped_by_differences ? "difference: " + of.differences.front()
           : of.outcome == Outcome::not_needed             ? "not needed"
                                                           : "";
  }
  task<void> run_restore(runtime::Environment& environment, RestoreOptions options, int id) {
    auto restored =
        co_await restore_cluster(environment, bucket.connect(environment), configs_[id], std::move(options));
    reports_[id] = std::move(restored);
  }

  int brokers_;
  int count_ = 0;
  std::map<int, metadata::LoadedConfig> configs_;
  std::map<int, storage::log_result<RestoreReport>> reports_;
};

inline constexpr int64_t second_us = LostCluster::second_us;

inline Values values_below(const Values& values, int64_t end) { return {values.begin(), values.lower_bound(end)}; }

}  // namespace moldau::tiers::test
