#include <gtest/gtest.h>

#include "storage/directory/log_directory.h"
#include "storage/memory_world_for_test.h"

namespace moldau::storage::test {
namespace {

struct SealUpdate : ::testing::Test {
  SealUpdate() {
    for (int32_t partition = 0; partition < 100; ++partition)
      seal.entries.push_back({.topic = "t", .partition = partition});
    for (const SealEntry& entry : seal.entries) directory->ledger().put(entry);
    EXPECT_TRUE(now(directory->update_seal(5)));
  }

  std::string file() { return std::string(as_text(now(runtime::read_file(environment.files(), path)).value())); }
  template <class Change>
  void update(Change change) {
    change(seal.entries[7].log);
    directory->ledger().put(seal.entries[7]);
    EXPECT_TRUE(now(directory->update_seal(5)));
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

TEST_F(SealUpdate, a_new_log_is_an_addition_and_a_deleted_one_disappears) {
  const std::string before = file();
  seal.entries.insert(seal.entries.begin(), {.topic = "a", .topic_id = Uuid{1, 2}});
  directory->ledger().put(seal.entries.front());
  ASSERT_TRUE(now(directory->announce_logs()));
  EXPECT_TRUE(file().starts_with(before) && decode_seal(file()) == seal);
  directory->ledger().erase({"a", 0});
  ASSERT_TRUE(now(directory->update_seal(5)));
  EXPECT_EQ(file(), before);
}

TEST_F(SealUpdate, damage_does_not_undo_a_new_log_start_offset) {
  const size_t previous_bytes = file().size();
  update([](LogSeal& log) { log.log_start = Offset(3); });
  EXPECT_FALSE(decode_seal(file().replace(previous_bytes + 3, 1, "x")));
}

TEST_F(SealUpdate, a_sleeping_log_is_trusted_only_while_the_seal_is_whole) {
  const LogSummary summary{
      .end = Offset(9), .last_epoch = {LeaderEpoch(2), Offset(4)}, .size_bytes = 700, .is_plain = false};
  directory->ledger().put({.topic = "t", .summary = std::make_shared<const LogSummary>(summary)});
  ASSERT_TRUE(now(directory->update_seal(5)));
  const auto restart = [this](int64_t previous_epoch) {
    directory.reset();
    directory = now(LogDirectory::open(environment, "/data")).value();
    EXPECT_TRUE(now(directory->begin_run(previous_epoch, previous_epoch + 1)));
    return directory->ledger().find({"t", 0})->summary;
  };
  EXPECT_EQ(*restart(5), summary);
  directory->ledger().put({.topic = "t"});
  ASSERT_TRUE(now(directory->announce_logs()));
  const std::string torn = file().substr(0, file().size() - 3);
  ASSERT_TRUE(now(runtime::write_file_atomically(environment.files(), path, to_bytes(torn))));
  EXPECT_EQ(restart(6), nullptr);
  EXPECT_FALSE(directory->is_seal_complete());
}

TEST_F(SealUpdate, replaces_a_file_that_was_removed_or_shortened) {
  ASSERT_TRUE(now(environment.files().remove(path)));
  update(advance);
  ASSERT_TRUE(now(environment.files().open(path, runtime::OpenMode::truncate)));
  update(advance);
}

}  // namespace
}  // namespace moldau::storage::test
