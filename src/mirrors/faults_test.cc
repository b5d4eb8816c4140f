// Two clusters under random faults, on both sides and between them, with a cut-over or a failover and the way back.
// For other seeds: MOLDAU_MIRROR_SEEDS=100..199 mirrors_test --gtest_filter='*MirrorFaults*'
#include <cstdlib>

#include "base/text.h"
#include "mirrors/two_clusters_for_test.h"

namespace moldau::mirrors::test {
namespace {

class MirrorFaults : public ::testing::TestWithParam<uint64_t>, public TwoClusters {
 protected:
  MirrorFaults() : TwoClusters(GetParam(), GetParam() % 3 == 0 ? "moldau.partition.sleep.ms=1000\n" : "") {}

  uint64_t below(uint64_t bound) { return a.world.random().below(bound); }

  // One transaction in three is aborted. Now and then it pauses, so that the partition falls asleep.
  task<void> write(Cluster& client, Site& site) {
    client::Producer plain(client, {.linger_ms = 0});
    std::optional<client::TransactionalProducer> transactional;
    const auto pause_ms = [this] { return below(30) == 0 ? 5000 : 100; };
    for (bool is_ready = false; is_writing_; co_await runtime::sleep_ms(pause_ms())) {
      const std::string value = fmt::format("{}-{:-<{}}", site.host_of(0), ++count_, below(300));
      const auto on_delivery = [this, value](const client::client_result<client::RecordMetadata>& delivery) {
        if (delivery) acknowledged_[delivery->offset] = value;
      };
      (void)co_await plain.send({.topic = topic, .partition = 0, .value = to_bytes(value)}, on_delivery);
      if (below(4) > 0) continue;
      if (!is_ready) {
        if (transactional) co_await transactional->close();
        transactional.emplace(client, client::TransactionOptions{.transactional_id = "t", .timeout_ms = 10'000});
        is_ready = (co_await transactional->init()).has_value();
      }
      if (!is_ready) continue;
      transactional->begin();
      const bool is_sent =
          (co_await transactional->send({.topic = topic, .partition = 0, .value = to_bytes(value)})).has_value();
      auto ending = is_sent && below(3) > 0 ? transactional->commit() : transactional->abort();
      is_ready = (co_await std::move(ending)).has_value();
    }
    co_await plain.close();
    if (transactional) co_await transactional->close();
    has_writer_ = false;
  }
  void start_writer(Site& site) {
    is_writing_ = has_writer_ = true;
    site.spawn_client([this, &site](Cluster& client) { return write(client, site); });
  }
  void stop_writer() {
    is_writing_ = false;
    ASSERT_TRUE(a.world.run_until([&] { return !has_writer_; }, 300 * second_us));
  }

  // Each cluster loses one node at a time, which loses no record.
  void inject_fault(Site& source, Site& copy) {
    Site& site = below(2) == 0 ? source : copy;
    const int id = below(2) == 0 ? site.leader() : static_cast<int>(1 + below(3));
    const int other = static_cast<int>(1 + below(3));
    switch (below(8)) {
      case 0:
        site.kill(id);
        break;
      case 1:
        a.world.crash(site.machine(id));
        break;
      case 2:
        site.shut_down(id);
        break;
      case 3:
        a.world.pause(site.machine(id), static_cast<int64_t>(below(15)) * second_us);
        break;
      case 4:
        for (const int own : {1, 2, 3}) a.world.wire().block_both(copy.host_of(own), source.host_of(id));
        break;
      case 5:
        a.world.wire().set_faults(source.host_of(id), copy.host_of(other),
                                  {.min_latency_us = 50'000, .max_latency_us = 300'000, .reset = 0.05});
        break;
      case 6:
        for (const int peer : {1, 2, 3})
          a.world.wire().block_both(site.host_of(id), site.host_of(peer == id ? 99 : peer));
        break;
      default:
        a.world.replace_disk(site.machine(id));
    }
    run_for(static_cast<int64_t>(1 + below(15)));
    for (const int replica : {1, 2, 3}) seen_.push_back(copy.stored(replica));
    a.world.wire().heal();
    if (!site.machine(id).is_running()) site.start(id);
    ASSERT_TRUE(site.run_until_ready(120 * second_us));
    run_for(2);
    site.await_isr();
    EXPECT_NE(copy.partition().state, "FAILED") << copy.partition().reason;
  }

  void expect_only_prefixes(Site& source) {
    const Batches original = source.stored(source.leader());
    for (const Batches& replica : std::exchange(seen_, {})) {
      ASSERT_LE(replica.size(), original.size());
      EXPECT_TRUE(std::ranges::equal(replica, original | std::views::take(replica.size())));
    }
  }
  void expect_acknowledged(Site& site) {
    const Records records = site.read();
    for (const auto& [offset, value] : acknowledged_)
      ASSERT_TRUE(records.contains(offset) && records.at(offset) == value) << offset;
  }

  // Ends with `source` mirroring `copy`.
  void move(Site& source, Site& copy, bool is_first) {
    start_writer(source);
    for (int i = 0; i < 4 && !HasFailure(); ++i) inject_fault(source, copy);
    const bool is_failover = below(2) == 0;
    if (is_failover) {
      copy.cut_off_from(source);
      run_for(static_cast<int64_t>(below(3)));
      const int64_t copied_end = copy.partition().end_offset;
      copy.change(MirrorAction::fail_over);
      if (const int leader = copy.leader(); below(2) == 0) {
        copy.kill(leader);
        copy.start(leader);
      }
      stop_writer();
      acknowledged_.erase(acknowledged_.lower_bound(copied_end), acknowledged_.end());
      a.world.wire().heal();
    } else {
      stop_writer();
      copy.cut_over();
      EXPECT_EQ(copy.read(), source.read());
    }
    expect_only_prefixes(source);
    acknowledged_.merge(copy.write(2));
    expect_acknowledged(copy);

    if (is_first) source.mirror(copy);
    source.change(MirrorAction::start);
    const auto state = source.await([](const client::MirrorPartition& partition) {
      return partition.state == "FAILED" || partition.state == "MIRRORING";
    });
    EXPECT_TRUE(is_failover || state.state == "MIRRORING") << state.reason;
    if (state.state == "FAILED") source.recover();
    source.await_copy_of(copy);
    source.expect_same_files(copy);
  }

 private:
  Records acknowledged_;
  std::vector<Batches> seen_;
  int count_ = 0;
  bool is_writing_ = false;
  bool has_writer_ = false;
};

TEST_P(MirrorFaults, every_replica_is_a_prefix_of_the_source) {
  begin(1, {}, {{"topic.config.internal.segment.bytes", "20000"}});
  move(a, b, true);
  if (!HasFailure()) move(b, a, false);
}

auto mirror_seeds() {
  const char* variable = std::getenv("MOLDAU_MIRROR_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const std::string_view range = variable == nullptr ? "1..6" : variable;
  return ::testing::Range(parse_number<uint64_t>(range.substr(0, range.find('.'))).value(),
                          parse_number<uint64_t>(range.substr(range.rfind('.') + 1)).value() + 1);
}
INSTANTIATE_TEST_SUITE_P(Seeds, MirrorFaults, mirror_seeds(), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace moldau::mirrors::test
