// Large batches are validated on a worker thread (off the shard). These tests check which other appends may proceed in
// the meantime and which must wait.
#include <gtest/gtest.h>

#include "runtime/scope.h"
#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// A batch whose uncompressed size exceeds the on-shard limit, so that its validation is offloaded.
Bytes large_batch(protocol::BatchOptions options) {
  protocol::BatchBuilder builder(options);
  builder.append(1'750'000'000'000, std::nullopt, Bytes(300 * 1024, std::byte{'v'}));
  builder.append(1'750'000'000'000, std::nullopt, as_bytes("second"));
  return builder.finish();
}

struct StartedAppend {
  Bytes batch;
  std::optional<log_result<AppendInfo>> outcome;
};

runtime::task<void> run(Log& log, StartedAppend& append) {
  LeaderAppend request;
  request.records = append.batch;
  request.leader_epoch = LeaderEpoch(0);
  append.outcome = co_await log.append_as_leader(request);
}

class OffShard : public testing::Test {
 protected:
  OffShard() {
    world_.open();
    world_.environment.defers_off_shard_work = true;
  }
  ~OffShard() override { finish(); }
  void start(Log& log, StartedAppend& append) { scope_.spawn(run(log, append)); }
  void finish() {
    world_.environment.finish_off_shard_work();
    now(join_all());
  }
  runtime::task<int> join_all() {
    co_await scope_.join();
    co_return 0;
  }

  LogWorld world_;
  runtime::Scope scope_;
};

TEST_F(OffShard, validation_blocks_only_its_own_partition) {
  LogOptions other_options = world_.options();
  other_options.directory = "/data/t-1";
  other_options.partition = 1;
  auto other = now(Log::open(other_options));
  ASSERT_TRUE(other);

  for (const auto codec :
       {protocol::Codec::gzip, protocol::Codec::snappy, protocol::Codec::lz4, protocol::Codec::zstd}) {
    world_.environment.defers_off_shard_work = true;
    const Offset end = world_.log->log_end_offset();
    StartedAppend large{.batch = large_batch({.codec = codec}), .outcome = std::nullopt};
    StartedAppend queued{.batch = batch_of(1), .outcome = std::nullopt};
    StartedAppend other_partition{.batch = batch_of(1), .outcome = std::nullopt};
    start(*world_.log, large);
    start(*world_.log, queued);
    start(**other, other_partition);
    EXPECT_TRUE(other_partition.outcome) << "another partition was blocked by the validation";
    EXPECT_FALSE(large.outcome) << "the large batch was validated on the shard";
    EXPECT_FALSE(queued.outcome);
    EXPECT_EQ(world_.log->log_end_offset(), end);

    finish();
    ASSERT_TRUE(large.outcome && *large.outcome) << (*large.outcome).error().message;
    ASSERT_TRUE(queued.outcome && *queued.outcome);
    EXPECT_EQ((*large.outcome)->first_offset, end);
    EXPECT_EQ((*queued.outcome)->first_offset, end + 2);
  }
  EXPECT_EQ(world_.environment.off_shard_job_count, 4);
  now((*other)->abandon());
}

TEST_F(OffShard, producer_sequences_stay_in_order) {
  const auto options = [](int32_t sequence, protocol::Codec codec) {
    return protocol::BatchOptions{
        .codec = codec, .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = sequence};
  };
  StartedAppend first{.batch = large_batch(options(0, protocol::Codec::zstd)), .outcome = std::nullopt};
  StartedAppend second{.batch = batch_of(1, 1'750'000'000'000, options(2, protocol::Codec::none)),
                       .outcome = std::nullopt};
  StartedAppend duplicate{.batch = large_batch(options(0, protocol::Codec::zstd)), .outcome = std::nullopt};
  start(*world_.log, first);
  start(*world_.log, second);
  start(*world_.log, duplicate);
  finish();
  ASSERT_TRUE(*first.outcome) << (*first.outcome).error().message;
  ASSERT_TRUE(*second.outcome) << (*second.outcome).error().message;
  ASSERT_TRUE(*duplicate.outcome) << (*duplicate.outcome).error().message;
  EXPECT_EQ((*second.outcome)->first_offset, Offset(2));
  EXPECT_TRUE((*duplicate.outcome)->is_duplicate);
  EXPECT_EQ((*duplicate.outcome)->first_offset, Offset(0));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(3));
}

TEST_F(OffShard, small_or_uncompressed_batches_are_validated_on_the_shard) {
  StartedAppend small{.batch = batch_of(10, 1'750'000'000'000, {.codec = protocol::Codec::gzip}),
                      .outcome = std::nullopt};
  StartedAppend uncompressed{.batch = large_batch({}), .outcome = std::nullopt};
  start(*world_.log, small);
  start(*world_.log, uncompressed);
  EXPECT_TRUE(small.outcome && uncompressed.outcome);
  EXPECT_EQ(world_.environment.off_shard_job_count, 0);
}

TEST_F(OffShard, large_batch_is_recompressed_off_the_shard) {
  LogConfig config = world_.config;
  config.codec = protocol::Codec::zstd;
  world_.log->update_config(config);
  StartedAppend uncompressed{.batch = large_batch({}), .outcome = std::nullopt};
  start(*world_.log, uncompressed);
  EXPECT_FALSE(uncompressed.outcome);
  // A concurrent topic config change applies only to the next batch.
  config.codec = std::nullopt;
  config.timestamp_type = TimestampType::log_append_time;
  world_.log->update_config(config);
  finish();
  ASSERT_TRUE(*uncompressed.outcome) << (*uncompressed.outcome).error().message;
  EXPECT_EQ((*uncompressed.outcome)->log_append_time_ms, -1);
  const auto read = now(world_.log->read(Offset(0), 1 << 20, true, ReadIsolation::log_end));
  ASSERT_TRUE(read);
  const auto header = protocol::read_batch_header(bytes_of(*read));
  EXPECT_EQ(header.codec(), protocol::Codec::zstd);
  EXPECT_EQ(header.timestamp_type(), protocol::TimestampType::create_time);
  EXPECT_EQ(header.count, 2);
}

TEST_F(OffShard, rejected_large_batch_leaves_the_log_unchanged) {
  Bytes broken = large_batch({.codec = protocol::Codec::gzip});
  broken.back() ^= std::byte{1};
  const uint32_t crc = protocol::batch_crc(broken);
  protocol::RecordBatchHeader header = protocol::read_batch_header(broken);
  header.crc = crc;
  protocol::write_batch_header(broken, header);
  StartedAppend rejected{.batch = std::move(broken), .outcome = std::nullopt};
  StartedAppend queued{.batch = batch_of(1), .outcome = std::nullopt};
  start(*world_.log, rejected);
  start(*world_.log, queued);
  finish();
  ASSERT_FALSE(*rejected.outcome);
  EXPECT_EQ((*rejected.outcome).error().code, protocol::ErrorCode::invalid_record);
  EXPECT_EQ((*queued.outcome)->first_offset, Offset(0));
}

}  // namespace
}  // namespace moldau::storage::test
