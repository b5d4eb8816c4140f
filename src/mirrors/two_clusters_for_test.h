// Test helpers: two simulated clusters of three brokers, and the mirror "m" of the topic "orders" between them. The
// methods run the world until they have finished.
#pragma once

#include "client/admin/configs.h"
#include "client/admin/mirrors.h"
#include "client/batch_reader.h"
#include "client/groups/groups.h"
#include "client/transactional_producer.h"
#include "protocol/legacy_batch.h"
#include "server/orders_for_test.h"

namespace moldau::mirrors::test {

using client::Cluster;
using protocol::ErrorCode;
using protocol::MirrorAction;
using runtime::task;
using server::TestCluster;
using server::topic;
using Configs = std::vector<std::pair<std::string, std::string>>;
using Records = std::map<int64_t, std::string>;  // values by offset
using Batches = std::map<int64_t, Bytes>;        // by last offset

inline constexpr int64_t second_us = TestCluster::second_us;

class Site : public TestCluster {
 public:
  static constexpr const char* properties =
      "min.insync.replicas=2\ndefault.replication.factor=3\ntransaction.state.log.num.partitions=1\n"
      "share.coordinator.state.topic.num.partitions=1\nlog.retention.check.interval.ms=1000\nlog.cleaner.backoff.ms="
      "500\n";

  Site(uint64_t seed, const std::string& more) : TestCluster(3, seed, properties + more, Controllers::every_broker) {
    limit_files();
  }
  Site(const Site& other, const std::string& more) : TestCluster(other, 3, properties + more) { limit_files(); }

  template <class Work>
  auto ask(Work work) {
    std::optional<typename runtime::per_shard_detail::Result<decltype(work(std::declval<Cluster&>()))>::type> answer;
    run_client([&](Cluster& client) -> task<void> { answer = co_await work(client); }, 300 * second_us);
    return std::move(answer).value();
  }

  client::client_result<protocol::AlterMirrorResponse> alter(MirrorAction action,
                                                             protocol::AlterMirrorRequest request = {}) {
    request.name = "m";
    return ask([&](Cluster& client) { return client::alter_mirror(client, action, request); });
  }
  // Expects that nothing is refused, and gives all brokers time to learn of it.
  void change(MirrorAction action, protocol::AlterMirrorRequest request = {}) {
    const auto response = alter(action, std::move(request));
    ASSERT_TRUE(response) << response.error().to_string();
    if (action != MirrorAction::create) EXPECT_THAT(response->notes, ::testing::IsEmpty());
    world.run_for(second_us);
  }
  static protocol::AlterMirrorRequest from(const Site& source, const Configs& settings = {}) {
    protocol::AlterMirrorRequest request;
    request.settings.push_back({"bootstrap.servers", fmt::format("{}:9092,{}:9092,{}:9092", source.host_of(1),
                                                                 source.host_of(2), source.host_of(3))});
    for (const auto& [key, value] : settings) request.settings.push_back({key, value});
    return request;
  }
  void mirror(const Site& source, const Configs& settings = {}) {
    change(MirrorAction::create, from(source, settings));
  }

  client::MirrorStatus status(bool syncs_first = false) {
    return ask([&](Cluster& client) { return client::describe_mirror(client, "m", syncs_first); })
        .value_or(client::MirrorStatus{});
  }
  client::MirrorPartition partition() {
    const client::MirrorStatus mirror = status();
    const auto found = std::ranges::find(mirror.topics, topic, &client::MirrorTopic::name);
    return found == mirror.topics.end() ? client::MirrorPartition{} : found->partitions.at(0);
  }
  template <class Predicate>
  client::MirrorPartition await(Predicate is_reached) {
    client::MirrorPartition last;
    for (int seconds = 0; seconds < 150 && !is_reached(last = partition()); ++seconds) world.run_for(second_us);
    EXPECT_TRUE(is_reached(last)) << last.state << " at " << last.end_offset << " of " << last.source_end_offset << ": "
                                  << last.reason;
    return last;
  }
  client::MirrorPartition await_state(std::string_view state) {
    return await([state](const client::MirrorPartition& partition) { return partition.state == state; });
  }
  void await_copy_of(Site& source) {
    const int64_t end = source.end_offset();
    await([end](const client::MirrorPartition& partition) {
      return partition.state == "MIRRORING" && partition.end_offset == end;
    });
  }
  client::client_result<client::MirrorStatus> await_cut_over(int64_t wait_us = 100 * second_us) {
    return ask([&](Cluster& client) {
      return client::await_cut_over(client, "m", {}, world.now_us() + wait_us, [](const std::string&) {});
    });
  }
  void cut_over() {
    const auto ready = await_cut_over();
    ASSERT_TRUE(ready) << ready.error().to_string();
    change(MirrorAction::stop);
  }
  void recover() {
    await_isr();
    const client::MirrorPartition failed = await_state("FAILED");
    change(MirrorAction::recover,
           {.topics = {{.name = topic, .truncations = {{0, failed.leader_epoch, failed.recovery_offset}}}}});
  }

  void create(const Configs& configs = {}, int32_t partitions = 1) {
    run_client([&](Cluster& client) { return server::create_orders_topic(client, 3, partitions, configs); });
  }
  void configure(const std::string& key, const std::string& value) {
    EXPECT_TRUE(
        ask([&](Cluster& client) { return client::alter_topic_configs(client, topic, {{key, value}}, false); }));
  }
  std::string config(const std::string& key) {
    auto configs = ask([&](Cluster& client) { return client::describe_topic_configs(client, {topic}, {key}); });
    return configs.value()[topic][key].value.value_or("");
  }
  // One batch for each record.
  Records write(int count) {
    server::ProduceResults results;
    run_client([&](Cluster& client) {
      return server::produce(client, written_ + 1'000'000 * std::stoi(host_of(0).substr(3)), count, results);
    });
    written_ += count;
    EXPECT_EQ(results.failures, 0);
    return results.acknowledged;
  }
  int64_t offset(int64_t timestamp) {
    const auto found = ask([&](Cluster& client) { return client::find_offsets(client, {{{topic, 0}, timestamp}}); });
    return found.value().at(0).offset;
  }
  int64_t end_offset() { return offset(client::latest_offset); }
  int64_t start_offset() { return offset(client::earliest_offset); }
  int leader() { return ask(server::leader_of); }
  void await_isr(size_t size = 3) {
    run_client([size](Cluster& client) { return server::wait_for_isr(client, size); });
  }

  // What a consumer gets.
  Records read(client::Isolation isolation = client::Isolation::read_committed) {
    const int64_t start = start_offset();
    const int64_t end = end_offset();
    return ask([&](Cluster& client) -> task<Records> {
      Records records;
      client::Fetcher fetcher(client, {.isolation = isolation});
      fetcher.assign({topic, 0}, start);
      for (int polls = 0; fetcher.positions().begin()->second < end && polls < 200; ++polls)
        for (const auto polled = co_await fetcher.poll(200);
             const auto& partition : polled.value_or(std::vector<client::FetchedPartition>()))
          for (const auto& record : partition.records)
            records[record.offset] = record.value ? as_text(*record.value) : "";
      EXPECT_GE(fetcher.positions().begin()->second, end);
      co_return records;
    });
  }
  // What is in one replica's files.
  Batches stored(int id) {
    Batches batches;
    for (const std::string& path : machine(id).disk.files("/data/orders-0")) {
      runtime::simulated::InodePtr file;
      if (!path.ends_with(".log") || machine(id).disk.find(path, file) != 0) continue;
      protocol::BatchCursor cursor(file->cached);
      for (auto batch = cursor.next(); batch && *batch && protocol::is_crc_valid_any_magic((*batch)->bytes);
           batch = cursor.next())
        batches[protocol::read_header_any_magic((*batch)->bytes).last_offset().value()] = to_bytes((*batch)->bytes);
    }
    return batches;
  }
  void expect_same_files(Site& source) {
    await_isr();
    world.run_for(second_us);
    const Batches original = source.stored(source.leader());
    EXPECT_FALSE(original.empty());
    for (const int id : {1, 2, 3})
      EXPECT_TRUE(stored(id) == original)
          << "replica " << id << " has " << stored(id).size() << " of " << original.size();
  }

  void commit(const std::string& group, int64_t committed_offset, const std::string& metadata = "") {
    EXPECT_TRUE(ask([&](Cluster& client) {
      return client::commit_offsets(client, group, {{{topic, 0}, committed_offset, 0, metadata}});
    }));
  }
  client::CommittedOffset committed(const std::string& group) {
    const auto offsets = ask([&](Cluster& client) { return client::committed_offsets(client, group); }).value();
    return offsets.empty() ? client::CommittedOffset{} : offsets.front();
  }

  void cut_off_from(const Site& other) {
    for (const int own : {1, 2, 3})
      for (const int id : {1, 2, 3}) world.wire().block_both(host_of(own), other.host_of(id));
  }
  void shut_down(int id) {
    request_stop(id);
    ASSERT_TRUE(world.run_until([&] { return !machine(id).is_running(); }, 90 * second_us));
  }

 private:
  void limit_files() {
    for (const int id : {1, 2, 3}) machine(id).disk.max_preallocation_bytes = 4096;
  }

  int written_ = 0;
};

struct TwoClusters {
  explicit TwoClusters(uint64_t seed = 1, const std::string& properties = "") : a(seed, properties), b(a, properties) {
    EXPECT_TRUE(a.run_until_ready());
    EXPECT_TRUE(b.run_until_ready());
  }
  // `b` then has a copy of `count` records of `a`.
  Records begin(int count, const Configs& configs = {}, const Configs& settings = {}) {
    a.create(configs);
    Records records = a.write(count);
    b.mirror(a, settings);
    b.await_copy_of(a);
    return records;
  }
  void run_for(int64_t seconds) { a.world.run_for(seconds * second_us); }

  Site a;
  Site b;
};

}  // namespace moldau::mirrors::test
