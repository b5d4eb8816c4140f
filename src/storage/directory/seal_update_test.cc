#include <gtest/gtest.h>

#include "storage/directory/log_directory.h"
#include "storage/memory_world_for_test.h"

namespace moldau::storage::test {
namespace {

struct SealUpdate : ::testing::Test {
  SealUpdate() {
    for (int32_t partition = 0; partition < 100; ++partition)
      seal.entries.push_back({.topic = "t", .partition = partition});
    EXPECT_TRUE(now(directory->write_seal(seal)));
  }

  std::string file() { return std::string(as_text(now(runtime::read_file(environment.files(), path)).value())); }
  template <class Change>
  void update(Change change) {
    const DirectorySeal before = seal;
    change(seal.entries[7].log);
    EXPECT_TRUE(now(directory->update_seal(before, seal)));
    EXPECT_TRUE(decode_seal(file()) == seal);
  }
  static void advance(LogSeal& log) { log.high_watermark = log.high_watermark + 1; }

  const std::string path = "/data/.moldau_seal";
  MemoryEnvironment environment;
  std::unique_ptr<LogDirectory> directory = now(LogDirectory::open(environment, "/data")).value();
  DirectorySeal seal{.broker_epoch = 5};
};

TEST_F(SealUpdate, one_busy_log_among_idle_ones_costs_a_few_lines) {
  const size_t line_bytes = file().size() / 100;
  size_t written_bytes = 0;
  for (int i = 0; i < 300; ++i) {
    const std::string before = file();
    update(advance);
    written_bytes += file().size() - (file().starts_with(before) ? before.size() : 0);
    EXPECT_LT(file().size(), 210 * line_bytes);
  }
  EXPECT_LT(written_bytes / 300, 3 * line_bytes);
}

TEST_F(SealUpdate, a_torn_addition_leaves_the_previous_seal_and_other_damage_none) {
  update(advance);
  const DirectorySeal previous = seal;
  const size_t previous_bytes = file().size();
  update(advance);
  for (size_t position = previous_bytes; position < file().size(); ++position) {
    EXPECT_TRUE(decode_seal(file().substr(0, position)) == previous);
    EXPECT_TRUE(decode_seal(file().replace(position, 1, 1, '\0')) == previous);
  }
  EXPECT_FALSE(decode_seal(file().replace(previous_bytes - 30, 1, "x")));
}

TEST_F(SealUpdate, a_finding_is_never_in_an_addition) {
  update([](LogSeal& log) { log.corruption.is_incomplete = true; });
  EXPECT_EQ(file(), encode_seal(seal));
}

TEST_F(SealUpdate, replaces_a_file_that_was_removed_or_shortened) {
  ASSERT_TRUE(now(environment.files().remove(path)));
  update(advance);
  ASSERT_TRUE(now(environment.files().open(path, runtime::OpenMode::truncate)));
  update(advance);
}

}  // namespace
}  // namespace moldau::storage::test
