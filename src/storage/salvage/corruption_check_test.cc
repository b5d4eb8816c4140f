#include "storage/salvage/corruption_check.h"

#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// Three segments of two batches each.
struct CorruptionCheckWorld : LogWorld {
  CorruptionCheckWorld() {
    open();
    for (int i = 0; i < 6; ++i) {
      if (i == 2 || i == 4) (void)now(log->roll());
      EXPECT_TRUE(append(*this, batch_of(3)));
    }
    crash();
  }
  Bytes& segment(int base) {
    return environment.disk.files[file_path("/data/t-0", Offset(base), FileKind::log)]->bytes;
  }
  [[nodiscard]] std::string check() {
    const auto file_count_before = environment.disk.files.size();
    const auto outcome = now(check_for_corruption(environment.disk, "/data/t-0"));
    EXPECT_EQ(environment.disk.files.size(), file_count_before);
    return outcome ? std::string() : outcome.error().message;
  }
};

TEST(CorruptionCheck, accepts_an_intact_or_missing_log) {
  CorruptionCheckWorld world;
  EXPECT_EQ(world.check(), "");
  EXPECT_TRUE(now(check_for_corruption(world.environment.disk, "/data/none-0")));
}

TEST(CorruptionCheck, accepts_every_torn_tail) {
  CorruptionCheckWorld world;
  const Bytes intact = world.segment(12);
  for (size_t size = 0; size < intact.size(); ++size) {
    world.segment(12) = Bytes(intact.begin(), intact.begin() + static_cast<ptrdiff_t>(size));
    EXPECT_EQ(world.check(), "") << size;
  }
  // Any sector of the last batch may be missing.
  for (size_t at = intact.size() / 2; at < intact.size(); ++at) {
    world.segment(12) = intact;
    world.segment(12)[at] = std::byte{0};
    EXPECT_EQ(world.check(), "") << at;
  }
}

TEST(CorruptionCheck, detects_every_bit_flip_before_the_last_batch) {
  for (const int base : {0, 6, 12}) {
    CorruptionCheckWorld world;
    const Bytes intact = world.segment(base);
    // The CRC does not cover the leader epoch.
    for (size_t at = 0; at < (base == 12 ? intact.size() / 2 : intact.size()); ++at) {
      if (const size_t position_in_batch = at % (intact.size() / 2); position_in_batch >= 8 && position_in_batch < 16)
        continue;
      world.segment(base) = intact;
      world.segment(base)[at] ^= std::byte{0x10};
      const std::string message = world.check();
      EXPECT_NE(message.find(file_path("/data/t-0", Offset(base), FileKind::log)), std::string::npos) << "byte " << at;
      EXPECT_NE(message.find(at < intact.size() / 2 ? "truncate -s 0 " : "truncate -s "), std::string::npos) << message;
    }
  }
}

// The CRC does not cover the base offset. An offset that is too high must not be mistaken for a gap in the log.
TEST(CorruptionCheck, detects_a_too_high_offset_in_any_batch) {
  for (const int base : {0, 6, 12})
    for (const bool is_second : {false, true})
      for (size_t at = 0; at < 8; ++at) {
        CorruptionCheckWorld world;
        Bytes& segment = world.segment(base);
        segment[(is_second ? segment.size() / 2 : 0) + at] |= std::byte{0x40};
        EXPECT_NE(world.check().find("instead of expected offset"), std::string::npos)
            << base << " " << is_second << " byte " << at;
      }
}

// Two batches were written together, and a power loss dropped a sector of the first but none of the second.
TEST(CorruptionCheck, unwritten_sector_is_a_torn_tail) {
  LogWorld world;
  world.open();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(append(world, batch_of(60)));
  world.crash();
  Bytes& file = world.environment.disk.files[file_path("/data/t-0", Offset(0), FileKind::log)]->bytes;
  const Bytes intact = file;
  const size_t second = intact.size() / 3;
  const auto is_rejected = [&] { return !now(check_for_corruption(world.environment.disk, "/data/t-0")).has_value(); };
  const auto zero_range = [&](size_t from, size_t to) {
    std::fill(file.begin() + static_cast<ptrdiff_t>(from), file.begin() + static_cast<ptrdiff_t>(to), std::byte{0});
  };
  for (size_t sector = second / 512; (sector + 1) * 512 <= 2 * second; ++sector) {
    file = intact;
    zero_range(std::max(sector * 512, second), (sector + 1) * 512);
    EXPECT_FALSE(is_rejected()) << "sector " << sector;
    // A nonzero bit proves that the sector was written.
    file[(sector + 1) * 512 - 1] = std::byte{1};
    EXPECT_TRUE(is_rejected()) << "sector " << sector;
  }
}

// The leading bytes of a base offset are zeros whether or not they reached the disk.
TEST(CorruptionCheck, lost_sector_may_end_inside_the_next_base_offset_field) {
  constexpr size_t sector_bytes = 512;
  int cases_tested = 0;
  for (int first = 60; first < 200 && cases_tested < 3; ++first)
    for (int second = 60; second < 100 && cases_tested < 3; ++second) {
      const size_t third_batch_position = batch_of(first).size() + batch_of(second).size();
      const size_t end = (third_batch_position / sector_bytes + 1) * sector_bytes;
      if (end - third_batch_position > 6 || end - sector_bytes < batch_of(first).size()) continue;
      ++cases_tested;
      LogWorld world;
      world.open();
      for (const int count : {first, second, 60}) ASSERT_TRUE(append(world, batch_of(count)));
      world.crash();
      Bytes& file = world.environment.disk.files[file_path("/data/t-0", Offset(0), FileKind::log)]->bytes;
      std::fill(file.begin() + static_cast<ptrdiff_t>(end - sector_bytes), file.begin() + static_cast<ptrdiff_t>(end),
                std::byte{0});
      EXPECT_TRUE(now(check_for_corruption(world.environment.disk, "/data/t-0"))) << first << " and " << second;
    }
  EXPECT_EQ(cases_tested, 3);
}

TEST(CorruptionCheck, corrupt_length_does_not_hide_later_batches) {
  CorruptionCheckWorld world;
  const size_t half = world.segment(12).size() / 2;
  for (const int byte : {0, 1, 2, 3}) {
    CorruptionCheckWorld corrupted;
    corrupted.segment(12)[8U + static_cast<size_t>(byte)] ^= std::byte{0x7F};
    EXPECT_NE(corrupted.check().find(fmt::format("intact records follow at position {}", half)), std::string::npos)
        << byte;
  }
}

}  // namespace
}  // namespace moldau::storage::test
