// A log written by a newer release is neither opened nor truncated. Torn and corrupt batches are still handled as
// usual.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"
#include "storage/salvage/corruption_check.h"

namespace moldau::storage::test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

constexpr const char* log_name = "00000000000000000000.log";

// A batch in a hypothetical future format. The fields common to all formats are valid.
Bytes newer_batch(Offset offset, int8_t magic = 3) {
  Bytes batch = batch_of(3);
  protocol::patch_base_offset(batch, offset);
  batch[16] = static_cast<std::byte>(magic);
  for (size_t at = 21; at < batch.size(); ++at) batch[at] ^= std::byte{0x5a};
  return batch;
}

// Writes eight records, of which the first four are flushed, followed by the raw bytes `tail`.
void write(LogWorld& world, const Bytes& tail) {
  world.open();
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(append(world, batch_of(2)));
    if (i == 1) ASSERT_TRUE(now(world.log->flush()));
  }
  world.crash();
  append_bytes(world.environment.disk.bytes_of(world.path(log_name)), tail);
}

enum class ShutdownKind : uint8_t { clean, killed, power_loss, power_loss_after_flush };

log_result<std::unique_ptr<Log>> reopen(LogWorld& world, ShutdownKind shutdown) {
  LogOptions options = world.options();
  options.had_clean_shutdown = shutdown == ShutdownKind::clean;
  options.crashed_without_reboot = shutdown == ShutdownKind::killed;
  options.recovery_point =
      shutdown == ShutdownKind::power_loss_after_flush || shutdown == ShutdownKind::clean ? Offset(11) : Offset(4);
  world.report = {};
  return now(Log::open(std::move(options), &world.report));
}

class NewerFormat : public testing::TestWithParam<ShutdownKind> {};
INSTANTIATE_TEST_SUITE_P(AfterAnyShutdown, NewerFormat,
                         testing::Values(ShutdownKind::clean, ShutdownKind::killed, ShutdownKind::power_loss,
                                         ShutdownKind::power_loss_after_flush));

TEST_P(NewerFormat, fails_open_without_truncating_log) {
  LogWorld world;
  write(world, newer_batch(Offset(8)));
  const Bytes original = world.environment.disk.bytes_of(world.path(log_name));
  const size_t position = original.size() - newer_batch(Offset(8)).size();
  for (int i = 0; i < 2; ++i) {
    const auto opened = reopen(world, GetParam());
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, protocol::ErrorCode::kafka_storage_error);
    EXPECT_EQ(opened.error().io_error_number, 0) << "not a disk failure";
    EXPECT_THAT(opened.error().message,
                AllOf(HasSubstr(world.path(log_name)), HasSubstr(fmt::format("position {}", position)),
                      HasSubstr("magic 3"), HasSubstr("Start the release that wrote it")));
    EXPECT_EQ(world.environment.disk.bytes_of(world.path(log_name)), original);
    EXPECT_FALSE(world.health->is_offline());
  }
  // Once the batch is removed, the log opens with all its records.
  world.environment.disk.bytes_of(world.path(log_name)).resize(position);
  auto opened = reopen(world, GetParam());
  ASSERT_TRUE(opened);
  EXPECT_EQ((*opened)->log_end_offset(), Offset(8));
  world.log = std::move(*opened);
}

TEST_P(NewerFormat, is_reported_when_followed_by_known_format) {
  LogWorld world;
  Bytes tail = newer_batch(Offset(8), 7);
  Bytes known_format_batch = batch_of(1);
  protocol::patch_base_offset(known_format_batch, Offset(11));
  append_bytes(tail, known_format_batch);
  write(world, tail);
  const Bytes original = world.environment.disk.bytes_of(world.path(log_name));
  const auto opened = reopen(world, GetParam());
  ASSERT_FALSE(opened);
  EXPECT_THAT(opened.error().message, HasSubstr("magic 7"));
  EXPECT_EQ(world.environment.disk.bytes_of(world.path(log_name)), original);
}

// Garbage left by a power loss can have any magic value, but it is incomplete or otherwise implausible.
TEST_P(NewerFormat, torn_tail_is_not_mistaken_for_newer_format) {
  const Bytes newer = newer_batch(Offset(8));
  Bytes torn(newer.begin(), newer.end() - 4);
  for (const Bytes& end : {torn, newer_batch(Offset(5)), newer_batch(Offset(int64_t{1} << 40)),
                           newer_batch(Offset(8), -1), newer_batch(Offset(8), 90)}) {
    LogWorld world;
    write(world, end);
    auto opened = reopen(world, GetParam());
    ASSERT_TRUE(opened) << opened.error().message;
    EXPECT_EQ((*opened)->log_end_offset(), Offset(8));
    world.log = std::move(*opened);
  }
}

TEST(NewerFormatInMetadataLog, fails_startup_without_suggesting_truncation) {
  LogWorld world;
  write(world, newer_batch(Offset(8)));
  const auto check_result = now(check_for_corruption(world.environment.disk, "/data/t-0"));
  ASSERT_FALSE(check_result);
  EXPECT_THAT(check_result.error().message,
              AllOf(HasSubstr(world.path(log_name)), HasSubstr("magic 3"), Not(HasSubstr("truncate"))));
}

}  // namespace
}  // namespace moldau::storage::test
