// Uploads, local retention and total retention, on simulated nodes.
#include "client/admin/configs.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "tiers/catalog/plans.h"
#include "tiers/cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using objects::RequestKind;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr int64_t second_us = TieredCluster::second_us;

TEST(Uploads, free_the_disk_and_lose_nothing_across_restarts) {
  TieredCluster cluster;
  cluster.write(200);
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.bucket.counts.puts, 3 * cluster.keys(ObjectKind::log).size() + 1) << "and one for the owner";
  for (const bool loses_power : {false, true}) {
    cluster.restart(1, loses_power);
    const Consumed consumed = cluster.consume();
    EXPECT_EQ(consumed.records, cluster.acknowledged);
    EXPECT_FALSE(consumed.errors.contains(ErrorCode::offset_out_of_range));
    EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), 0);
  }
  runtime::simulated::InodePtr checkpoint;
  ASSERT_EQ(cluster.machine(1).disk.find("/data/log-start-offset-checkpoint", checkpoint), 0);
  EXPECT_THAT(std::string(as_text(checkpoint->cached)), ::testing::HasSubstr("orders 0 0\n"));
}

TEST(Uploads, of_an_idle_cluster_send_no_requests) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.on_request = [](RequestKind, const std::string& key) {
    ADD_FAILURE() << key;
    return std::nullopt;
  };
  cluster.world.run_for(60 * second_us);
}

TEST(Uploads, include_the_active_segment_once_it_is_older_than_local_retention) {
  TieredCluster cluster(1, 1, {{"local.retention.bytes", "-2"}, {"local.retention.ms", "5000"}});
  cluster.write(5);
  cluster.world.run_for(3 * second_us);
  EXPECT_THAT(cluster.keys(ObjectKind::log), IsEmpty());
  ASSERT_TRUE(cluster.eventually([&] { return cluster.local_segments(1) == std::vector<int64_t>{5}; }));
  EXPECT_EQ(cluster.list_offset(storage::earliest_pending_upload_timestamp), 5) << "Apache Kafka answers -1";
  cluster.restart(1, true);
  cluster.write(1);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Uploads, keep_local_segments_and_report_while_the_store_fails) {
  using objects::BucketFaults;
  for (const auto fault : {&BucketFaults::is_down, &BucketFaults::is_full, &BucketFaults::is_denied}) {
    TieredCluster cluster;
    cluster.bucket.faults.*fault = true;
    cluster.write(100);
    cluster.world.run_for(60 * second_us);
    EXPECT_EQ(cluster.local_segments(1).front(), 0);
    EXPECT_TRUE(cluster.has_problem(1, "uploading orders-0"));
    cluster.bucket.faults.*fault = false;
    ASSERT_TRUE(cluster.offload());
    EXPECT_TRUE(cluster.eventually([&] { return cluster.problems(1).empty(); }));
    EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
  }
}

TEST(Uploads, count_only_once_the_manifest_is_in_the_store) {
  TieredCluster cluster;
  cluster.bucket.on_request = [](RequestKind kind, const std::string& key) -> std::optional<objects::Error> {
    if (kind == RequestKind::remove || (kind == RequestKind::put && is_manifest_key(key))) return objects::Error{};
    return std::nullopt;
  };
  cluster.bucket.faults.min_latency_ms = 1000;
  cluster.write(30);
  for (int i = 0; i < 40; ++i) {
    cluster.world.run_for(second_us / 2);
    ASSERT_EQ(cluster.list_offset(storage::latest_tiered_timestamp), -1);
  }
  const std::vector<std::string> failed = cluster.keys(ObjectKind::log);
  EXPECT_GE(failed.size(), 2U) << "each attempt has its own keys";
  cluster.bucket.on_request = nullptr;
  ASSERT_TRUE(cluster.offload());
  EXPECT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::log).size() == 1; }));
}

TEST(Uploads, resume_on_a_disk_that_filled_while_the_store_was_down) {
  TieredCluster cluster;
  cluster.bucket.faults.is_down = true;
  cluster.write(100);
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  disk.max_preallocation_bytes = 0;  // simulated files are not sparse
  // Only the reserved space is left.
  runtime::simulated::InodePtr ballast;
  ASSERT_EQ(disk.open("/ballast", runtime::OpenMode::create, 0, ballast), 0);
  ASSERT_EQ(disk.write(*ballast, 0, Bytes(20 << 20), 0), 0);
  disk.capacity_bytes = disk.used_bytes() + disk.used_bytes() / 101;
  cluster.world.run_for(5 * second_us);
  cluster.bucket.faults.is_down = false;
  EXPECT_TRUE(cluster.offload());
}

TEST(Uploads, never_include_a_corrupt_segment) {
  TieredCluster cluster;
  cluster.bucket.faults.is_down = true;
  cluster.write(30);
  cluster.machine(1).disk.flip_bit("/data/orders-0/00000000000000000000.log", 500, 3);
  cluster.bucket.faults.is_down = false;
  EXPECT_TRUE(cluster.eventually([&] { return cluster.has_problem(1, "are corrupt"); }));
  EXPECT_THAT(cluster.keys(ObjectKind::log), IsEmpty());
}

TEST(Uploads, do_not_count_if_the_segment_is_corrupted_after_its_verification) {
  TieredCluster cluster(2, 2, {{"local.retention.bytes", "-2"}});  // a local deletion would verify the object again
  cluster.write(10);
  cluster.world.run_for(5 * second_us);
  // The announcement lies between the verification and the upload.
  const auto announced_bytes = [&] {
    runtime::simulated::InodePtr file;
    EXPECT_EQ(cluster.machine(1).disk.find("/data/__remote_log_metadata-0/00000000000000000000.log", file), 0);
    return file->cached.size();
  };
  bool is_corrupted = false;
  std::function<void()> corrupt_once_announced = [&] {
    is_corrupted = announced_bytes() > 0;
    if (is_corrupted) return cluster.machine(1).disk.flip_bit("/data/orders-0/00000000000000000000.log", 100, 0);
    cluster.world.after(50, corrupt_once_announced);
  };
  corrupt_once_announced();
  cluster.write(20);
  cluster.world.run_for(60 * second_us);
  ASSERT_TRUE(is_corrupted);
  runtime::simulated::InodePtr intact;
  ASSERT_EQ(cluster.machine(2).disk.find("/data/orders-0/00000000000000000000.log", intact), 0);
  ASSERT_EQ(cluster.keys(ObjectKind::log).size(), 1U);
  EXPECT_EQ(cluster.bucket.objects[cluster.keys(ObjectKind::log)[0]].bytes, intact->cached);
}

TEST(Uploads, are_repeated_if_the_objects_vanish_before_the_local_segment_is_deleted) {
  TieredCluster cluster(1, 1, {{"local.retention.bytes", "-2"}});
  cluster.write(50);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::manifest).size() == 2; }));
  cluster.world.run_for(2 * second_us);
  std::erase_if(cluster.bucket.objects, [](const auto& entry) { return entry.first.starts_with("orders"); });
  cluster.alter({{"local.retention.bytes", "1"}});
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Uploads, are_repeated_if_an_object_is_truncated_before_the_local_segment_is_deleted) {
  TieredCluster cluster(2, 2, {{"local.retention.bytes", "-2"}});
  cluster.write(70);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::manifest).size() == 3; }));
  cluster.world.run_for(2 * second_us);
  for (const ObjectKind kind : {ObjectKind::log, ObjectKind::indexes, ObjectKind::manifest})
    cluster.bucket.objects[cluster.keys(kind)[static_cast<size_t>(kind)]].bytes.pop_back();
  cluster.alter({{"local.retention.bytes", "1"}});
  ASSERT_TRUE(cluster.offload(1) && cluster.offload(2));
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::log).size() == 3; }));
}

TEST(Uploads, are_repeated_if_a_bit_flips_in_the_store_before_the_local_segment_is_deleted) {
  TieredCluster cluster(1, 1, {{"local.retention.bytes", "-2"}});
  cluster.write(70);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::manifest).size() == 3; }));
  cluster.world.run_for(2 * second_us);
  for (const ObjectKind kind : {ObjectKind::log, ObjectKind::indexes})
    cluster.bucket.objects[cluster.keys(kind)[static_cast<size_t>(kind)]].bytes.at(100) ^= std::byte{1};
  cluster.alter({{"local.retention.bytes", "1"}});
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Uploads, do_not_follow_the_timestamps_of_a_backfill) {
  constexpr int64_t day_ms = 86'400'000;
  TieredCluster cluster(1, 1,
                        {{"local.retention.bytes", "-2"}, {"local.retention.ms", "3000"}, {"segment.ms", "3600000"}});
  for (int64_t day = 1; day <= 15; ++day) {
    cluster.write(1, day * day_ms);
    cluster.world.run_for(second_us);
  }
  ASSERT_TRUE(cluster.eventually([&] { return cluster.local_segments(1) == std::vector<int64_t>{15}; }));
  EXPECT_THAT(cluster.keys(ObjectKind::log), SizeIs(1));
}

TEST(Uploads, free_the_disk_in_spite_of_timestamps_in_the_future) {
  TieredCluster cluster(1, 1,
                        {{"local.retention.bytes", "-2"},
                         {"local.retention.ms", "3000"},
                         {"message.timestamp.after.max.ms", "9223372036854775807"}});
  cluster.write(50, INT64_MAX / 4);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.local_segments(1) == std::vector<int64_t>{50}; }));
}

TEST(Uploads, stay_within_the_copy_quota) {
  TieredCluster cluster(1, 1, {}, "remote.log.manager.copy.max.bytes.per.second=1000\n");
  const int64_t start_us = cluster.world.now_us();
  cluster.write(200);
  ASSERT_TRUE(cluster.offload());
  EXPECT_GE(cluster.world.now_us() - start_us, 35 * second_us);
}

TEST(Retention, advances_the_log_start_before_it_deletes_objects) {
  TieredCluster cluster(2, 2);
  cluster.write(200);
  ASSERT_TRUE(cluster.offload());
  cluster.alter({{"retention.bytes", "15000"}});
  ASSERT_TRUE(cluster.eventually([&] { return base_offset_of(cluster.keys(ObjectKind::log).front()) > 0; }));
  cluster.kill(1);
  cluster.world.run_for(15 * second_us);
  const int64_t start = cluster.list_offset(storage::earliest_timestamp);
  EXPECT_EQ(start, base_offset_of(cluster.keys(ObjectKind::log).front()));
  EXPECT_THAT(cluster.keys(ObjectKind::log), SizeIs(4));
  EXPECT_EQ(cluster.consume(start).records, cluster.acknowledged_from(start));
  EXPECT_TRUE(cluster.consume(start - 1, 1000).errors.contains(ErrorCode::offset_out_of_range));
}

TEST(Retention, never_offers_records_whose_objects_are_being_deleted) {
  TieredCluster cluster;
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  bool is_deleting = false;
  cluster.bucket.on_request = [&](RequestKind kind, const std::string&) {
    is_deleting = is_deleting || kind == RequestKind::remove;
    return std::nullopt;
  };
  cluster.bucket.faults.min_latency_ms = 2000;
  cluster.alter({{"retention.bytes", "10000"}});
  ASSERT_TRUE(cluster.eventually([&] { return is_deleting; }));
  EXPECT_GT(cluster.list_offset(storage::earliest_timestamp), 0);
}

TEST(Retention, repeats_a_deletion_that_failed) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  int failures = 0;
  cluster.bucket.on_request = [&](RequestKind kind, const std::string&) -> std::optional<objects::Error> {
    if (kind == RequestKind::remove && ++failures < 5) return objects::Error{};
    return std::nullopt;
  };
  cluster.alter({{"retention.bytes", "1"}});
  EXPECT_TRUE(cluster.eventually([&] { return cluster.keys(ObjectKind::log).empty(); }, 20));
}

TEST(Retention, by_age_empties_both_tiers) {
  TieredCluster cluster(1, 1, {{"retention.ms", "20000"}});
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), 0);
  cluster.world.run_for(30 * second_us);
  EXPECT_THAT(cluster.keys(ObjectKind::log), IsEmpty());
  EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), 100);
}

TEST(Retention, delete_records_takes_effect_at_once_and_survives_a_power_loss) {
  TieredCluster cluster;
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.run_client([&](Cluster& client) -> task<void> {
    protocol::DeleteRecordsRequest request{.timeout_ms = 5000};
    request.topics.push_back({.name = topic, .partitions = {{.partition_index = 0, .offset = 50}}});
    const auto response = co_await client.call_any<protocol::DeleteRecordsResponse>(std::move(request));
    EXPECT_EQ(response->message.topics.at(0).partitions.at(0).low_watermark, 50);
  });
  EXPECT_EQ(cluster.consume(50).records, cluster.acknowledged_from(50));
  ASSERT_TRUE(cluster.eventually([&] { return base_offset_of(cluster.keys(ObjectKind::log).front()) > 30; }));
  cluster.restart(1, true);
  cluster.world.run_for(5 * second_us);
  const int64_t start = cluster.list_offset(storage::earliest_timestamp);
  EXPECT_THAT(start, ::testing::AllOf(::testing::Gt(30), ::testing::Le(50)));
  EXPECT_EQ(cluster.consume(start).records, cluster.acknowledged_from(start));
}

TEST(Retention, a_crash_after_deleting_records_that_were_never_uploaded_leaves_no_gap) {
  TieredCluster cluster;
  cluster.write(30);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.is_down = true;
  cluster.write(70);
  cluster.run_client([&](Cluster& client) -> task<void> {
    protocol::DeleteRecordsRequest request{.timeout_ms = 5000};
    request.topics.push_back({.name = topic, .partitions = {{.partition_index = 0, .offset = 70}}});
    EXPECT_TRUE(co_await client.call_any<protocol::DeleteRecordsResponse>(std::move(request)));
  });
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  ASSERT_TRUE(cluster.eventually([&] { return cluster.local_segments(1).front() > 50; }));
  cluster.kill(1);
  for (const char* file : {"/data/log-start-offset-checkpoint", "/data/.moldau_seal", "/data/orders-0/moldau.end"})
    (void)disk.remove(file);  // each has the new log start offset, if it was written just now
  cluster.bucket.faults.is_down = false;
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.world.run_for(10 * second_us);
  const int64_t start = cluster.list_offset(storage::earliest_timestamp);
  EXPECT_LE(start, 70);
  EXPECT_EQ(cluster.consume(start).records, cluster.acknowledged_from(start));
}

TEST(Retention, switching_tiering_off_moves_the_log_start_and_deletes_the_objects) {
  TieredCluster cluster(2, 2);
  cluster.write(100);
  ASSERT_TRUE(cluster.offload(1) && cluster.offload(2));
  cluster.alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}});
  ASSERT_TRUE(cluster.eventually([&] { return cluster.bucket.objects.size() == 1; }));
  cluster.restart(1);
  cluster.restart(2);
  const int64_t start = cluster.local_segments(1).front();
  EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), start);
  cluster.alter({{"remote.storage.enable", "true"}});
  cluster.write(50);
  ASSERT_TRUE(cluster.offload(1));
  EXPECT_EQ(cluster.consume(start).records, cluster.acknowledged_from(start));
  EXPECT_THAT(cluster.problems(1), IsEmpty());
}

TEST(Retention, a_broker_default_of_compaction_does_not_end_tiering) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  cluster.run_client([&](Cluster& client) -> task<void> {
    std::vector<client::ConfigChange> changes{{"log.cleanup.policy", "compact"}};
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, std::move(changes)));
  });
  cluster.write(50);
  EXPECT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Orphans, the_objects_of_a_deleted_topic_go_even_if_the_store_was_down) {
  TieredCluster cluster(1, 1, {}, "", {.deleted_topic_delay_ms = 20'000});
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.run_client([&](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, topic)); });
  cluster.world.run_for(15 * second_us);
  EXPECT_THAT(cluster.keys(ObjectKind::log), SizeIs(4));
  cluster.bucket.faults.is_down = true;
  cluster.world.run_for(15 * second_us);
  cluster.restart(1);
  cluster.bucket.faults.is_down = false;
  EXPECT_TRUE(cluster.eventually([&] { return cluster.bucket.objects.size() == 1; }));
}

TEST(Orphans, an_unrecorded_object_goes_once_it_is_a_day_old) {
  TieredCluster cluster(1, 1, {}, "", {.sweep_interval_ms = 10'000});
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  std::string key = cluster.keys(ObjectKind::log).front();
  objects::SimulatedBucket::Object orphan = cluster.bucket.objects[key];
  key.replace(key.size() - 10, 3, "xyz");
  cluster.bucket.objects[key] = orphan;
  cluster.world.run_for(30 * second_us);
  ASSERT_THAT(cluster.keys(ObjectKind::log), SizeIs(3));
  for (auto& [any_key, object] : cluster.bucket.objects) object.modified_ms -= min_orphan_age_ms;
  ASSERT_TRUE(cluster.eventually([&] { return !cluster.bucket.objects.contains(key); }));
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Ownership, a_cluster_leaves_the_prefix_of_another_alone_until_told_to_take_it) {
  TieredCluster other;
  other.write(30);
  ASSERT_TRUE(other.offload());
  const std::string owner = other.bucket.objects.begin()->first;
  ASSERT_TRUE(owner.starts_with("moldau/owners/1-"));
  // The same seed gives the same cluster id, as if all disks were lost and formatted again.
  for (const std::string& marker :
       {owner, std::string("moldau/owners/1-another"), std::string("kafka-WAgwUHmeRiqEbPc9Z86ZeQ/0/x")}) {
    TieredCluster cluster;
    cluster.shut_down(1);
    cluster.bucket.objects = {{marker, {to_bytes("WAgwUHmeRiqEbPc9Z86ZeQ")}}};
    cluster.start(1);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.write(30);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.has_problem(1, "uploads and deletes nothing"); })) << marker;
    EXPECT_THAT(cluster.bucket.objects, SizeIs(1));
    const std::string advice = cluster.problems(1).front();
    cluster.bucket.objects[advice.substr(advice.rfind(' ') + 1)] = {};
    EXPECT_TRUE(cluster.offload());
  }
}

TEST(Ownership, an_empty_store_is_not_taken_for_the_one_with_the_history) {
  TieredCluster cluster;
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  auto real_store = std::exchange(cluster.bucket.objects, {});
  cluster.restart(1);
  cluster.write(50);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.has_problem(1, "none of the segments"); }));
  EXPECT_THAT(cluster.bucket.objects, IsEmpty());
  cluster.bucket.objects = std::move(real_store);
  ASSERT_TRUE(cluster.offload());
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(Uploads, that_lack_their_metadata_topic_are_reported) {
  TieredCluster cluster(1, 1, {}, "offsets.topic.replication.factor=3\n");
  EXPECT_TRUE(cluster.eventually([&] { return cluster.has_problem(1, "cannot be created"); }));
}

}  // namespace
}  // namespace moldau::tiers::test
