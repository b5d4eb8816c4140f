#include "tiers/points/table.h"

#include <gmock/gmock.h>

#include <random>

#include "tiers/points/encoding.h"

namespace moldau::tiers {
namespace {

// Appends an extent to some partitions, drops the first or last one of others, and deletes a few.
Table next_table(const Table& before, int64_t sequence, std::mt19937& random) {
  Table after = before;
  const Uuid pack{sequence, 1};
  after.packs[pack] = {1000, sequence};
  for (int32_t index = 0; index < 8; ++index) {
    const PartitionId id{Uuid{7, 7}, index};
    PartitionBackup backup = before.find(id);
    const auto choice = random() % 16;
    if (choice < 8 || backup.extents.size() < 2) {
      backup.extents.push_back({backup.end, backup.end + 10, pack, 0, 100, static_cast<uint32_t>(random())});
    } else if (choice < 10) {
      backup.extents.erase(backup.extents.begin());
    } else if (choice < 12) {
      backup.extents.pop_back();
    }
    backup.log_start = backup.extents.front().from;
    backup.end = backup.extents.back().to;
    after.partitions[id] = std::make_shared<const PartitionBackup>(std::move(backup));
    if (choice == 15) after.partitions.erase(id);
  }
  retire_unused(before, sequence - 1, after);
  return after;
}

TEST(PointTable, changes_rebuild_each_table) {
  std::mt19937 random(1);
  Table written;
  Table read;
  for (int64_t sequence = 1; sequence <= 200; ++sequence) {
    const Table next = next_table(written, sequence, random);
    ASSERT_TRUE(apply_table_changes(encode_table_changes(written, next), read));
    written = next;
    ASSERT_EQ(read.partitions.size(), written.partitions.size());
    for (const auto& [id, backup] : written.partitions) ASSERT_TRUE(read.find(id) == *backup);
    ASSERT_TRUE(read.packs == written.packs && read.retired == written.retired);
    ASSERT_EQ(std::ssize(read.packs) + std::ssize(read.retired), sequence) << "every pack is accounted for";
  }
}

TEST(PointTable, rejects_a_partition_with_a_gap) {
  Table table;
  table.partitions[{}] = std::make_shared<const PartitionBackup>(
      PartitionBackup{.end = Offset(9), .extents = {{Offset(0), Offset(4)}, {Offset(5), Offset(9)}}});
  Table read;
  EXPECT_FALSE(apply_table_changes(encode_table_changes({}, table), read));
}

TEST(PointTable, rejects_every_truncation) {
  std::mt19937 random(1);
  const Bytes contents = unwrap_object(encode_table_changes({}, next_table({}, 1, random))).value();
  for (size_t size = 0; size < contents.size(); ++size) {
    Table read;
    EXPECT_FALSE(apply_table_changes(wrap_object(ByteView(contents).first(size)), read)) << size;
  }
}

TEST(PointObject, round_trips_with_its_key) {
  Point point{.name = {.generation = 2, .sequence = 31, .time_ms = 1'800'000'000'123, .history = Uuid{3, 4}},
              .cluster_id = "a-cluster",
              .metadata = {Uuid{30, 1}, 10, 11},
              .tables = {{Uuid{29, 1}, 12, 13}},
              .lacks = {{"orders", 1, "it has no leader"}}};
  const Bytes object = encode_point(point);
  EXPECT_THAT(point.name.key(), testing::EndsWith(".partial"));
  EXPECT_TRUE(PointName::parse(point.name.key()) == point.name);
  EXPECT_FALSE(PointName::parse(point.name.key() + ".tmp"));
  EXPECT_TRUE(decode_point(point.name, object).value() == point);
}

TEST(PointObject, of_a_later_format_asks_for_a_newer_version) {
  Bytes object = wrap_object({});
  object.front() = std::byte{2};
  EXPECT_THAT(decode_point({}, object).error(), testing::HasSubstr("newer version"));
}

}  // namespace
}  // namespace moldau::tiers
