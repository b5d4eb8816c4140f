#include "storage/state_file.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

constexpr StateKey clock{"clock", ".old_clock"}, blank{"blank", "old.blank"};

TEST(StateFile, keeps_the_other_keys) {
  LogWorld world;
  runtime::FileSystem& files = world.environment.files();
  ASSERT_TRUE(now(runtime::make_directories(files, "/data")));
  ASSERT_TRUE(now(write_state(files, "/data", blank, "")));
  for (const char* value : {"a=1 b=2", "a=3"}) {
    ASSERT_TRUE(now(write_state(files, "/data", clock, value)));
    EXPECT_EQ(now(read_state(files, "/data", clock)).value(), value);
    EXPECT_EQ(now(read_state(files, "/data", blank)).value(), "");
  }
  ASSERT_TRUE(now(write_state(files, "/data", blank, std::nullopt)));
  EXPECT_EQ(now(read_state(files, "/data", blank)).value(), std::nullopt);
  EXPECT_EQ(now(read_state(files, "/data", clock)).value(), "a=3");
}

TEST(StateFile, reads_and_replaces_the_files_of_version_0) {
  LogWorld world;
  runtime::FileSystem& files = world.environment.files();
  ASSERT_TRUE(now(runtime::make_directories(files, "/data")));
  ASSERT_TRUE(now(write_state(files, "/data", clock, "stale")));
  const std::string text = "a=1\nb=2\n";
  ASSERT_TRUE(now(runtime::write_file_atomically(
      files, "/data/.old_clock", to_bytes(fmt::format("{}crc32c={:08x}\n", text, crc32c(as_bytes(text)))))));
  ASSERT_TRUE(now(runtime::write_file_atomically(files, "/data/old.blank", {})));
  EXPECT_EQ(now(read_state(files, "/data", clock)).value(), "a=1 b=2");
  EXPECT_EQ(now(read_state(files, "/data", blank)).value(), "");
  ASSERT_TRUE(now(write_state(files, "/data", blank, std::nullopt)));
  EXPECT_EQ(now(read_state(files, "/data", blank)).value(), std::nullopt);
}

}  // namespace
}  // namespace moldau::storage::test
