// Reads and lookups in remote segments, on simulated nodes.
#include <ranges>

#include "client/transactional_producer.h"
#include "tiers/cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using ::testing::ElementsAre;

constexpr int64_t one_second_us = TieredCluster::second_us;

TEST(ColdReads, download_each_block_once) {
  TieredCluster cluster;
  cluster.write(200);
  ASSERT_TRUE(cluster.offload());
  const objects::RequestCounts before = cluster.bucket.counts;
  EXPECT_EQ(cluster.consume(0, 30'000, {.partition_max_bytes = 300}).records, cluster.acknowledged);
  uint64_t stored_bytes = 0;
  for (const auto& [key, object] : cluster.bucket.objects)
    stored_bytes += key.starts_with("orders") ? object.bytes.size() : 0;
  EXPECT_EQ(cluster.bucket.counts.downloaded_bytes - before.downloaded_bytes, stored_bytes);
  EXPECT_LE(cluster.bucket.counts.gets - before.gets, cluster.keys(ObjectKind::log).size() * (2 + 4));
}

TEST(ColdReads, start_at_any_offset) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  for (int64_t offset = 0; offset < 50; ++offset)
    ASSERT_EQ(cluster.consume(offset).records, cluster.acknowledged_from(offset));
}

TEST(ColdReads, read_ahead_in_a_store_that_is_slower_than_a_fetch_waits) {
  TieredCluster cluster;
  cluster.write(400);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.min_latency_ms = 700;
  const int64_t start_us = cluster.world.now_us();
  const uint64_t earlier_gets = cluster.bucket.counts.gets;
  const Consumed consumed = cluster.consume(0, 100'000);
  EXPECT_EQ(consumed.records, cluster.acknowledged);
  EXPECT_TRUE(consumed.errors.empty());
  const auto sequential_us = static_cast<int64_t>(cluster.bucket.counts.gets - earlier_gets) * 700'000;
  EXPECT_LT(cluster.world.now_us() - start_us, sequential_us / 4);
}

TEST(ColdReads, do_not_delay_local_partitions_in_the_same_fetch) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.min_latency_ms = 10'000;
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::set_partition_count(client, topic, 2, false));
    co_await runtime::sleep_ms(1000);
    server::ProduceResults sent;
    co_await server::produce(client, 0, 1, sent, 0, 1);
    client::Fetcher fetcher(client, {});
    for (const int32_t partition : {0, 1}) fetcher.assign({topic, partition}, 0);
    const int64_t start_us = cluster.world.now_us();
    (void)co_await fetcher.poll(5000);
    EXPECT_EQ(fetcher.positions().at({topic, 1}), 1);
    EXPECT_LT(cluster.world.now_us() - start_us, one_second_us);
  });
}

TEST(ColdReads, fail_without_skipping_while_the_store_is_down_or_an_object_is_missing) {
  TieredCluster cluster;
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.is_down = true;
  EXPECT_THAT(cluster.consume(0, 3000).errors, ElementsAre(ErrorCode::kafka_storage_error));
  cluster.bucket.faults.is_down = false;
  for (const ObjectKind kind : {ObjectKind::manifest, ObjectKind::indexes, ObjectKind::log}) {
    cluster.restart(1);
    cluster.world.run_for(2 * one_second_us);
    auto removed = cluster.bucket.objects.extract(cluster.keys(kind)[1]);
    const Consumed consumed = cluster.consume(0, 8000);
    EXPECT_THAT(consumed.errors, ElementsAre(ErrorCode::kafka_storage_error));
    EXPECT_EQ(std::ssize(consumed.records), base_offset_of(removed.key()));
    EXPECT_TRUE(cluster.has_problem(1, removed.key()));
    cluster.bucket.objects.insert(std::move(removed));
    EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
  }
}

TEST(ColdReads, serve_the_records_around_damage_and_notice_its_repair) {
  TieredCluster cluster(2, 2);
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  std::byte& damaged = cluster.bucket.objects[cluster.keys(ObjectKind::log)[0]].bytes[500];
  damaged ^= std::byte{1};
  const Consumed consumed = cluster.consume(0, 3000);
  EXPECT_THAT(consumed.errors, ElementsAre(ErrorCode::corrupt_message));
  EXPECT_EQ(consumed.records.size(), 2U);
  EXPECT_EQ(cluster.consume(5).records, cluster.acknowledged_from(5));
  damaged ^= std::byte{1};
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(ColdReads, never_return_what_was_damaged_in_transit) {
  TieredCluster cluster;
  cluster.write(200);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults = {.fail_before = 0.1, .fail_after = 0.1, .short_body = 0.15, .damaged_body = 0.15};
  // Each corrupt download is remembered for ten seconds, so how far the consumer gets is a matter of chance.
  const auto records = cluster.consume(0, 110'000).records;
  ASSERT_FALSE(records.empty());
  EXPECT_TRUE(std::ranges::equal(records, cluster.acknowledged | std::views::take(records.size())));
  cluster.bucket.faults = {};
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(ColdReads, download_a_short_body_again) {
  TieredCluster cluster;
  cluster.write(30);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.on_request = [&](objects::RequestKind, const std::string& key) {
    cluster.bucket.faults.short_body = key.ends_with(".log") ? 1 : 0;
    return std::nullopt;
  };
  EXPECT_THAT(cluster.consume(0, 3000).errors, ElementsAre(ErrorCode::corrupt_message));
  cluster.bucket.on_request = nullptr;
  cluster.bucket.faults = {};
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(ColdReads, of_a_recreated_topic_never_hit_the_blocks_of_the_old_one) {
  TieredCluster cluster;
  cluster.write(30);
  ASSERT_TRUE(cluster.offload());
  ASSERT_EQ(cluster.consume().records, std::exchange(cluster.acknowledged, {}));
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::delete_topic(client, topic));
    Configs configs{
        {"remote.storage.enable", "true"}, {"internal.segment.bytes", "4000"}, {"local.retention.bytes", "1"}};
    co_await server::create_orders_topic(client, 1, 1, std::move(configs));
  });
  cluster.write(30);
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(ColdReads, make_progress_with_a_cache_of_one_block) {
  TieredCluster cluster;
  // With several records in a batch, the index does not say which block has the first of them.
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::Producer producer(client, {});
    for (size_t offset = 0; offset < 100; ++offset) {
      const std::string& value = cluster.acknowledged[static_cast<int64_t>(offset)] = TieredCluster::value_of(offset);
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes(value)}));
      if (offset % 2 == 1) co_await producer.flush();
    }
    co_await producer.close();
  });
  ASSERT_TRUE(cluster.offload());
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  disk.capacity_bytes = disk.used_bytes() + 4000;
  cluster.world.run_for(3 * one_second_us);
  EXPECT_EQ(cluster.consume(0, 5000).records, cluster.acknowledged);
}

struct ManyColdPartitions : ::testing::Test {
  static constexpr int32_t partitions = 12;
  static constexpr int records = 100;

  void SetUp() override {
    cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::set_partition_count(client, topic, partitions, false));
      co_await runtime::sleep_ms(1000);
      server::ProduceResults sent;
      for (int32_t partition = 0; partition < partitions; ++partition)
        co_await server::produce(client, 0, records, sent, 0, partition);
    });
    cluster.world.run_for(20 * one_second_us);
  }
  // A block counts as 4 MiB, and the cache takes a quarter of the free space.
  void leave_room_for_four_blocks() {
    runtime::simulated::Disk& disk = cluster.machine(1).disk;
    disk.capacity_bytes = disk.used_bytes() + (64 << 20);
    cluster.world.run_for(3 * one_second_us);
  }

  TieredCluster cluster;
};

TEST_F(ManyColdPartitions, are_downloaded_once_for_a_slow_consumer_although_the_cache_is_small) {
  leave_room_for_four_blocks();
  std::multiset<std::string> downloads;
  cluster.bucket.on_request = [&](objects::RequestKind, const std::string& key) {
    if (key.ends_with(".log")) downloads.insert(key);
    return std::nullopt;
  };
  cluster.run_client(
      [&](Cluster& client) -> task<void> {
        client::Fetcher fetcher(client, {.partition_max_bytes = 300});
        for (int32_t partition = 0; partition < partitions; ++partition) fetcher.assign({topic, partition}, 0);
        for (size_t count = 0; count < size_t{partitions} * records; co_await runtime::sleep_ms(5000))
          if (const auto polled = co_await fetcher.poll(500))
            for (const client::FetchedPartition& fetched : *polled) count += fetched.records.size();
      },
      1000 * one_second_us);
  ASSERT_FALSE(downloads.empty());
  for (const std::string& key : downloads)
    EXPECT_LE(downloads.count(key), cluster.bucket.objects.at(key).bytes.size() / TieredCluster::block_bytes + 1);
}

TEST_F(ManyColdPartitions, that_a_consumer_has_abandoned_do_not_hold_up_the_next) {
  leave_room_for_four_blocks();
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::Fetcher fetcher(client, {.partition_max_bytes = 100});
    for (int32_t partition = 1; partition < partitions; ++partition) fetcher.assign({topic, partition}, 0);
    for (int i = 0; i < 3; ++i) (void)co_await fetcher.poll(500);
  });
  EXPECT_EQ(cluster.consume(0, 20'000).records.size(), size_t{records});
}

TEST_F(ManyColdPartitions, are_searched_by_time_side_by_side) {
  cluster.bucket.faults.min_latency_ms = 1000;
  cluster.run_client([&](Cluster& client) -> task<void> {
    std::vector<client::OffsetQuery> queries;
    for (int32_t partition = 0; partition < partitions; ++partition) queries.push_back({{topic, partition}, 1});
    const int64_t start_us = cluster.world.now_us();
    const auto found = co_await client::find_offsets(client, std::move(queries));
    for (const client::ListOffsetsResult& result : found.value()) EXPECT_EQ(result.offset, 0);
    EXPECT_LT(cluster.world.now_us() - start_us, 5 * one_second_us) << "each lookup makes three requests";
  });
}

TEST(RemoteSegments, add_no_work_to_a_round_in_which_nothing_has_changed) {
  const auto longest_iteration = [](int records) {
    TieredCluster cluster;
    cluster.write(records);
    EXPECT_TRUE(cluster.offload());
    cluster.world.run_for(5 * one_second_us);
    cluster.machine(1).longest_iterations.clear();
    cluster.world.run_for(5 * one_second_us);
    return cluster.machine(1).longest_iterations[0];
  };
  EXPECT_LT(longest_iteration(2000), longest_iteration(50) + 50);
}

// Each transaction spans several segments, and the marker of the last one is still local.
TEST(ColdReads, hide_aborted_transactions_whose_markers_are_in_later_segments) {
  TieredCluster cluster;
  std::vector<std::string> committed;
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client,
                                           {.transactional_id = "writer", .producer_options = {.linger_ms = 0}});
    EXPECT_TRUE(co_await producer.init());
    for (size_t transaction = 0; transaction < 4; ++transaction) {
      producer.begin();
      for (size_t i = 0; i < 50; ++i) {
        const std::string value = TieredCluster::value_of(100 * transaction + i);
        EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes(value)}));
        EXPECT_TRUE(co_await producer.flush());
        if (transaction % 2 == 0) committed.push_back(value);
      }
      if (transaction == 0) {
        co_await runtime::sleep_ms(5000);
        EXPECT_TRUE(cluster.keys(ObjectKind::log).empty()) << "the transaction is still open";
      }
      auto ending = transaction % 2 == 0 ? producer.commit() : producer.abort();
      EXPECT_TRUE(co_await std::move(ending));
    }
    co_await producer.close();
  });
  ASSERT_TRUE(cluster.offload());
  std::vector<std::string> read;
  for (const auto& [offset, value] :
       cluster.consume(0, 30'000, {.isolation = client::Isolation::read_committed}).records)
    read.push_back(value);
  EXPECT_EQ(read, committed);
}

TEST(ListOffsets, cover_both_tiers) {
  TieredCluster cluster;
  EXPECT_EQ(cluster.list_offset(storage::earliest_pending_upload_timestamp), -1);
  std::vector<int64_t> timestamps;
  cluster.bucket.faults.is_down = true;
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 0});
    for (int64_t i = 0; i < 100; ++i) {
      timestamps.push_back(i == 77 ? 9000 : 1000 + 10 * i - (i % 7) * 15);
      EXPECT_TRUE(co_await producer.send({.topic = topic,
                                          .partition = 0,
                                          .value = to_bytes(TieredCluster::value_of(0)),
                                          .timestamp_ms = timestamps.back()}));
      co_await producer.flush();
    }
    co_await producer.close();
  });
  EXPECT_EQ(cluster.list_offset(storage::latest_tiered_timestamp), -1);
  EXPECT_EQ(cluster.list_offset(storage::earliest_pending_upload_timestamp), 0);
  cluster.bucket.faults.is_down = false;
  ASSERT_TRUE(cluster.offload());
  const int64_t local_start = cluster.local_segments(1).front();
  ASSERT_GT(local_start, 77);
  EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), 0);
  EXPECT_EQ(cluster.list_offset(storage::earliest_local_timestamp), local_start);
  EXPECT_EQ(cluster.list_offset(storage::latest_tiered_timestamp), local_start - 1);
  EXPECT_EQ(cluster.list_offset(storage::earliest_pending_upload_timestamp), local_start);
  EXPECT_EQ(cluster.list_offset(storage::max_timestamp), 77);
  EXPECT_EQ(cluster.list_offset(9001), -1);
  for (int64_t wanted = 900; wanted < 2000; wanted += 35) {
    const auto first = std::ranges::find_if(timestamps, [wanted](int64_t timestamp) { return timestamp >= wanted; });
    ASSERT_EQ(cluster.list_offset(wanted), first - timestamps.begin()) << wanted;
  }
}

}  // namespace
}  // namespace moldau::tiers::test
