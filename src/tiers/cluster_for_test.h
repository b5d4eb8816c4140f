// Test helpers: a simulated cluster with a store and one tiered partition. Its methods run the world until they finish.
#pragma once

#include <set>

#include "client/admin/reassignments.h"
#include "client/offsets.h"
#include "server/orders_for_test.h"
#include "tiers/catalog/remote_segment.h"

namespace moldau::tiers::test {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;
using server::topic;
using Configs = std::vector<std::pair<std::string, std::string>>;
using Records = std::map<int64_t, std::string>;  // values by offset

struct Consumed {
  Records records;
  std::set<ErrorCode> errors;
};

class TieredCluster : public server::TestCluster {
 public:
  static constexpr uint32_t block_bytes = 1000;

  // Segments hold about 20 records, and local retention leaves only the active one. Broker 1 leads.
  explicit TieredCluster(int brokers = 1, int replicas = 1, Configs configs = {}, std::string properties = {},
                         TieringOptions options = {.block_bytes = block_bytes})
      : TestCluster(brokers, 1,
                    "moldau.remote.store=/store\nmoldau.remote.backup.interval.ms=0\n"
                    "remote.log.manager.task.interval.ms=1000\nrlmm.config.remote.log.metadata.topic.num.partitions=1\n"
                    "offsets.topic.replication.factor=" +
                        std::to_string(brokers) +
                        "\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n"
                        "transaction.state.log.num.partitions=1\nlog.retention.check.interval.ms=1000\n"
                        "log.segment.delete.delay.ms=0\nrlmm.config.remote.log.metadata.topic.min.isr=1\n" +
                        properties,
                    Controllers::dedicated, std::move(options)) {
    EXPECT_TRUE(run_until_ready());
    std::map<std::string, std::string> merged(configs.begin(), configs.end());
    merged.insert({{"remote.storage.enable", "true"},
                   {"internal.segment.bytes", "4000"},
                   {"index.interval.bytes", "200"},
                   {"retention.ms", "-1"},
                   {"moldau.durable.acks", "true"},
                   {"local.retention.bytes", "1"}});
    run_client([&](Cluster& client) -> task<void> {
      co_await server::create_orders_topic(client, static_cast<int16_t>(brokers), 1, {merged.begin(), merged.end()});
    });
    std::vector<int32_t> assigned;
    for (int id = 1; id <= replicas; ++id) assigned.push_back(id);
    assign(assigned);
  }

  static std::string value_of(size_t number) { return fmt::format("{:-<120}", number); }

  // Writes one batch per record, a millisecond apart.
  void write(int count, std::optional<int64_t> timestamp_ms = {}) {
    run_client([&](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 0, .allow_auto_create = false});
      for (int i = 0; i < count; ++i) {
        const std::string value = value_of(++written_count_);
        const auto on_delivery = [&](const client::client_result<client::RecordMetadata>& delivery) {
          ASSERT_TRUE(delivery) << delivery.error().to_string();
          acknowledged[delivery->offset] = value;
        };
        EXPECT_TRUE(co_await producer.send(
            {.topic = topic, .partition = 0, .value = to_bytes(value), .timestamp_ms = timestamp_ms}, on_delivery));
        co_await producer.flush();
        co_await runtime::sleep_ms(1);
      }
      co_await producer.close();
    });
  }

  // Polls until it reaches the end of the log, or for `duration_ms`.
  Consumed consume(int64_t from = 0, int64_t duration_ms = 30'000, client::FetchOptions options = {}) {
    Consumed consumed;
    run_client([&](Cluster& client) -> task<void> {
      client::Fetcher fetcher(client, options);
      fetcher.assign({topic, 0}, from);
      for (const int64_t deadline_us = world.now_us() + duration_ms * 1000; world.now_us() < deadline_us;) {
        const auto polled = co_await fetcher.poll(500);
        if (!polled) co_await runtime::sleep_ms(100);
        if (!polled) continue;
        for (const client::FetchedPartition& fetched : *polled) {
          for (const auto& record : fetched.records) consumed.records[record.offset] = as_text(*record.value);
          if (!fetched.error && fetched.next_offset == fetched.high_watermark) co_return;
          if (fetched.error) consumed.errors.insert(fetched.error->code);
          if (fetched.error) co_await runtime::sleep_ms(100);
        }
      }
    });
    return consumed;
  }

  int64_t list_offset(int64_t timestamp) {
    int64_t offset = -2;
    run_client([&](Cluster& client) -> task<void> {
      const auto found = co_await client::find_offsets(client, {{{topic, 0}, timestamp}});
      if (found && !found->front().error) offset = found->front().offset;
    });
    return offset;
  }

  void alter(std::vector<client::ConfigChange> changes) {
    run_client([&](Cluster& client) -> task<void> {
      const auto altered = co_await client::alter_topic_configs(client, topic, changes, false);
      EXPECT_TRUE(altered) << altered.error().to_string();
    });
  }

  // Waits until these are the replicas, and the first one leads.
  void assign(std::vector<int32_t> replicas) {
    run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::reassign(client, {{{topic, 0}, replicas}}));
      while (true) {
        (void)co_await client::elect_leaders(client, client::ElectionType::preferred, {{topic, 0}});
        co_await runtime::sleep_ms(200);
        const auto response = co_await client.metadata(std::vector<std::string>{topic});
        if (!response || response->topics[0].partitions.empty()) continue;
        const auto& partition = response->topics[0].partitions[0];
        if (partition.leader_id == replicas[0] && partition.replica_nodes == replicas &&
            partition.isr_nodes.size() == replicas.size())
          co_return;
      }
    });
  }

  void restart(int broker, bool loses_power = false) {
    if (loses_power) world.crash(machine(broker));
    if (!loses_power) shut_down(broker);
    start(broker);
    EXPECT_TRUE(run_until_ready());
  }
  void shut_down(int broker) {
    request_stop(broker);
    EXPECT_TRUE(eventually([&] { return !machine(broker).is_running(); }));
  }

  [[nodiscard]] bool eventually(const std::function<bool()>& condition, int64_t limit_seconds = 60) {
    for (int64_t step = 0; step < 10 * limit_seconds && !condition(); ++step) world.run_for(second_us / 10);
    return condition();
  }
  // Waits until only the broker's active segment is local.
  [[nodiscard]] bool offload(int broker = 1) {
    return eventually([&] { return local_segments(broker).size() == 1; });
  }
  [[nodiscard]] bool has_problem(int broker, std::string_view text) {
    return std::ranges::any_of(problems(broker), [&](const std::string& problem) { return problem.contains(text); });
  }

  // The base offsets of the partition's segments on the broker's disk.
  [[nodiscard]] std::vector<int64_t> local_segments(int broker) {
    std::vector<int64_t> bases;
    for (const std::string& path : machine(broker).disk.files())
      if (path.contains("/orders-0/") && path.ends_with(".log"))
        bases.push_back(std::stoll(path.substr(path.rfind('/') + 1)));
    return bases;
  }
  // The keys of the segment objects of one kind, in offset order.
  [[nodiscard]] std::vector<std::string> keys(ObjectKind kind) const {
    std::vector<std::string> found;
    for (const auto& [key, object] : bucket.objects)
      if (const auto name = parse_object_key(key); name && name->kind == kind) found.push_back(key);
    return found;
  }
  [[nodiscard]] Records acknowledged_from(int64_t offset) const {
    return {acknowledged.lower_bound(offset), acknowledged.end()};
  }

  Records acknowledged;

 private:
  size_t written_count_ = 0;
};

inline int64_t base_offset_of(const std::string& key) { return parse_object_key(key)->base_offset.value(); }

}  // namespace moldau::tiers::test
