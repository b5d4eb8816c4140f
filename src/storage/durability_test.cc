#include "storage/durability.h"

#include <gtest/gtest.h>

namespace moldau::storage {
namespace {

Durability opened_at(int64_t recovery_point, int64_t durable_end) {
  Durability durability;
  durability.open_at(Offset(recovery_point), Offset(durable_end), 1000);
  return durability;
}

TEST(Durability, commit_advances_only_the_durable_end) {
  Durability durability = opened_at(5, 5);
  durability.on_commit(Offset(9));
  EXPECT_EQ(durability.durable_end(), Offset(9));
  EXPECT_EQ(durability.recovery_point(), Offset(5));
  durability.on_commit(Offset(7));  // a commit that started earlier but finished later
  EXPECT_EQ(durability.durable_end(), Offset(9));
}

TEST(Durability, flush_advances_recovery_point_and_durable_end) {
  Durability durability = opened_at(5, 5);
  durability.on_flush(Offset(8), 2000);
  EXPECT_EQ(durability.recovery_point(), Offset(8));
  EXPECT_EQ(durability.durable_end(), Offset(8));
  EXPECT_FALSE(durability.is_flush_due(2999, 1000));
  EXPECT_TRUE(durability.is_flush_due(3000, 1000));
}

TEST(Durability, truncation_lowers_recovery_point_and_durable_end) {
  Durability durability = opened_at(8, 9);
  durability.on_truncation(Offset(6), Offset(6));
  EXPECT_EQ(durability.recovery_point(), Offset(6));
  EXPECT_EQ(durability.durable_end(), Offset(6));
}

// The log end offset is 6 but the last record is at 3. Startup would mistake an end offset of 4 below a recovery point
// of 6 for corruption.
TEST(Durability, recovery_point_does_not_pass_the_last_record) {
  Durability durability = opened_at(8, 8);
  durability.on_truncation(Offset(6), Offset(4));
  EXPECT_EQ(durability.recovery_point(), Offset(4));
  durability.on_flush(Offset(6), 2000);
  EXPECT_EQ(durability.recovery_point(), Offset(4));
  EXPECT_EQ(durability.durable_end(), Offset(6));
  durability.on_flush(Offset(7), 2000);  // a record now follows the offset gap
  EXPECT_EQ(durability.recovery_point(), Offset(7));
}

TEST(Durability, removing_unflushed_segments_requires_a_directory_sync) {
  Durability durability = opened_at(5, 5);
  durability.on_removal(Offset(5));
  EXPECT_FALSE(durability.has_removals_after(Offset(0)));
  durability.on_removal(Offset(7));
  EXPECT_TRUE(durability.has_removals_after(Offset(5)));
  EXPECT_FALSE(durability.has_removals_after(Offset(7)));
}

}  // namespace
}  // namespace moldau::storage
