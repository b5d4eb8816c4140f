#include "runtime/simulated/disk.h"

#include <gtest/gtest.h>

#include <cerrno>

namespace moldau::runtime::simulated {
namespace {

InodePtr create_file(Disk& disk, const std::string& path) {
  InodePtr file;
  EXPECT_EQ(disk.open(path, OpenMode::create, 0, file), 0);
  return file;
}
void write(Disk& disk, const InodePtr& file, uint64_t position, std::string_view text) {
  EXPECT_EQ(disk.write(*file, position, as_bytes(text), 0), 0);
}
std::string contents_of(const Disk& disk, const std::string& path) {
  InodePtr file;
  if (disk.find(path, file) != 0) return "(none)";
  return std::string(as_text(file->cached));
}
// Runs `body(disk)` followed by a crash, with many seeds; returns the distinct resulting contents of `path`.
template <class Body>
std::set<std::string> after_crashes(const std::string& path, Body body) {
  std::set<std::string> outcomes;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Disk disk;
    Random random(seed);
    body(disk);
    disk.crash(random);
    outcomes.insert(contents_of(disk, path));
  }
  return outcomes;
}

TEST(SectorSet, merges_adjacent_ranges) {
  SectorSet set;
  set.add_bytes(0, 1);
  set.add_bytes(1024, 1025);
  set.add_bytes(600, 700);
  int ranges = 0;
  set.for_each_range(10'000, [&](uint64_t position, uint64_t size) {
    ++ranges;
    EXPECT_EQ(position, 0u);
    EXPECT_EQ(size, 1536u);
  });
  EXPECT_EQ(ranges, 1);
}

TEST(Disk, synced_data_survives_every_crash) {
  EXPECT_EQ(after_crashes("d/f",
                          [](Disk& disk) {
                            disk.create_directories("d");
                            const InodePtr file = create_file(disk, "d/f");
                            write(disk, file, 0, "hello");
                            Disk::sync(*file);
                            disk.sync_directory("d");
                            disk.sync_directory("/");
                          }),
            (std::set<std::string>{"hello"}));
}

TEST(Disk, out_of_order_sync_completion_loses_no_data) {
  EXPECT_EQ(after_crashes("f",
                          [](Disk& disk) {
                            const InodePtr file = create_file(disk, "f");
                            disk.sync_directory("/");
                            write(disk, file, 0, "one ");
                            InFlightSync& earlier = Disk::begin_sync(*file);
                            write(disk, file, 4, "two");
                            InFlightSync& later = Disk::begin_sync(*file);
                            Disk::end_sync(*file, later);
                            Disk::end_sync(*file, earlier);
                          }),
            (std::set<std::string>{"one two"}));
}

TEST(Disk, file_may_be_lost_unless_all_ancestor_directories_are_synced) {
  for (const bool sync_parent : {false, true}) {
    const auto outcomes = after_crashes("d/f", [&](Disk& disk) {
      disk.create_directories("d");
      if (sync_parent) disk.sync_directory("/");
      const InodePtr file = create_file(disk, "d/f");
      write(disk, file, 0, "hello");
      Disk::sync(*file);
      if (!sync_parent) disk.sync_directory("d");
    });
    EXPECT_EQ(outcomes, (std::set<std::string>{"(none)", "hello"}));
  }
}

TEST(Disk, unsynced_writes_are_lost_kept_or_torn_at_512_bytes) {
  const std::string old_text(2048, 'o');
  const std::string new_text(2048, 'n');
  const auto outcomes = after_crashes("f", [&](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    write(disk, file, 0, old_text);
    Disk::sync(*file);
    disk.sync_directory("/");
    write(disk, file, 0, new_text);
  });
  EXPECT_TRUE(outcomes.contains(old_text));
  EXPECT_TRUE(outcomes.contains(new_text));
  EXPECT_GT(outcomes.size(), 4u);
  for (const std::string& text : outcomes)
    for (size_t sector = 0; sector < 2048; sector += 512)
      EXPECT_EQ(text.substr(sector, 512), std::string(512, text[sector]));
}

TEST(Disk, unsynced_append_may_be_truncated_or_zero_filled) {
  const auto outcomes = after_crashes("f", [&](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    write(disk, file, 0, std::string(100, 'a'));
    Disk::sync(*file);
    disk.sync_directory("/");
    write(disk, file, 100, std::string(1400, 'b'));
  });
  bool saw_zeros = false;
  bool saw_truncated = false;
  for (const std::string& text : outcomes) {
    EXPECT_EQ(text.substr(0, 100), std::string(100, 'a'));
    saw_zeros = saw_zeros || text.find('\0') != std::string::npos;
    saw_truncated = saw_truncated || (text.size() > 100 && text.size() < 1500);
  }
  EXPECT_TRUE(saw_zeros);
  EXPECT_TRUE(saw_truncated);
  EXPECT_TRUE(outcomes.contains(std::string(100, 'a')));
}

TEST(Disk, an_unsynced_truncation_may_be_undone) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    write(disk, file, 0, "0123456789");
    Disk::sync(*file);
    disk.sync_directory("/");
    disk.truncate(*file, 4, 0);
  });
  EXPECT_EQ(outcomes, (std::set<std::string>{"0123", "0123456789"}));
}

TEST(Disk, a_synced_truncation_is_kept_even_when_the_file_grew_again) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    write(disk, file, 0, std::string(5000, 'x'));
    Disk::sync(*file);
    disk.sync_directory("/");
    disk.truncate(*file, 4, 0);
    write(disk, file, 4, "new");
    Disk::sync(*file);
  });
  EXPECT_EQ(outcomes, (std::set<std::string>{"xxxxnew"}));
}

TEST(Disk, unsynced_rename_leaves_old_or_new_file_intact) {
  const auto prepare = [](Disk& disk) {
    const InodePtr old_file = create_file(disk, "f");
    write(disk, old_file, 0, "old");
    Disk::sync(*old_file);
    disk.sync_directory("/");
    const InodePtr new_file = create_file(disk, "f.tmp");
    write(disk, new_file, 0, "new");
    Disk::sync(*new_file);
    EXPECT_EQ(disk.rename("f.tmp", "f"), 0);
  };
  EXPECT_EQ(after_crashes("f", prepare), (std::set<std::string>{"old", "new"}));
  EXPECT_EQ(after_crashes("f",
                          [&](Disk& disk) {
                            prepare(disk);
                            disk.sync_directory("/");
                          }),
            (std::set<std::string>{"new"}));
}

TEST(Disk, unsynced_removal_may_be_undone) {
  EXPECT_EQ(after_crashes("f",
                          [](Disk& disk) {
                            const InodePtr file = create_file(disk, "f");
                            write(disk, file, 0, "here");
                            Disk::sync(*file);
                            disk.sync_directory("/");
                            EXPECT_EQ(disk.remove("f"), 0);
                          }),
            (std::set<std::string>{"(none)", "here"}));
}

TEST(Disk, failed_sync_loses_pages_that_stay_readable_until_crash) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    write(disk, file, 0, "old");
    Disk::sync(*file);
    disk.sync_directory("/");
    write(disk, file, 0, "new");
    Disk::fail_sync(*file, Disk::begin_sync(*file));
    EXPECT_EQ(contents_of(disk, "f"), "new");
    Disk::sync(*file);  // succeeds, but flushes nothing
  });
  EXPECT_EQ(outcomes, (std::set<std::string>{"old"}));
}

TEST(Disk, sync_covers_only_earlier_writes) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    disk.sync_directory("/");
    write(disk, file, 0, std::string(512, 'a'));
    InFlightSync& sync = Disk::begin_sync(*file);
    write(disk, file, 512, std::string(512, 'b'));
    Disk::end_sync(*file, sync);
  });
  for (const std::string& text : outcomes) EXPECT_EQ(text.substr(0, 512), std::string(512, 'a'));
  EXPECT_TRUE(outcomes.contains(std::string(512, 'a')));
}

TEST(Disk, crash_during_sync_may_lose_in_flight_data) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    disk.sync_directory("/");
    write(disk, file, 0, "text");
    static_cast<void>(Disk::begin_sync(*file));
  });
  EXPECT_TRUE(outcomes.contains(""));
  EXPECT_TRUE(outcomes.contains("text"));
}

TEST(Disk, page_cache_survives_process_exit_but_not_power_loss) {
  const auto outcomes = after_crashes("f", [](Disk& disk) {
    const InodePtr file = create_file(disk, "f");
    disk.sync_directory("/");
    write(disk, file, 0, "text");
    static_cast<void>(Disk::begin_sync(*file));
    disk.locked.insert(file.get());
    disk.on_process_exit();
    EXPECT_EQ(contents_of(disk, "f"), "text");
    EXPECT_TRUE(disk.locked.empty());
  });
  EXPECT_TRUE(outcomes.contains(""));
}

TEST(Disk, full_disk_causes_short_write_and_removal_frees_space) {
  Disk disk;
  disk.capacity_bytes = 1000;
  const InodePtr other = create_file(disk, "other");
  write(disk, other, 0, std::string(600, 'x'));
  const InodePtr file = create_file(disk, "f");
  EXPECT_EQ(disk.write(*file, 0, as_bytes(std::string(500, 'y')), 0), ENOSPC);
  EXPECT_EQ(file->cached.size(), 400u);
  write(disk, file, 0, "overwriting needs no room");
  EXPECT_EQ(disk.remove("other"), 0);
  write(disk, file, 400, std::string(500, 'y'));
}

TEST(Disk, bit_flip_affects_cached_and_durable_contents) {
  EXPECT_EQ(after_crashes("f",
                          [](Disk& disk) {
                            const InodePtr file = create_file(disk, "f");
                            write(disk, file, 0, "aaa");
                            Disk::sync(*file);
                            disk.sync_directory("/");
                            disk.flip_bit("f", 1, 1);
                            EXPECT_EQ(contents_of(disk, "f"), "aca");
                          }),
            (std::set<std::string>{"aca"}));
}

TEST(Disk, path_operations_follow_posix_semantics) {
  Disk disk;
  InodePtr inode;
  EXPECT_EQ(disk.open("/a/f", OpenMode::create, 0, inode), ENOENT);
  EXPECT_EQ(disk.create_directories("/a/b"), 0);
  create_file(disk, "a/f");
  EXPECT_EQ(disk.open("./a/f", OpenMode::create_new, 0, inode), EEXIST);
  EXPECT_EQ(disk.create_directories("/a/f"), ENOTDIR);
  EXPECT_EQ(disk.remove("a"), ENOTEMPTY);
  EXPECT_EQ(disk.rename("a", "c"), 0);
  EXPECT_EQ(disk.files(), (std::vector<std::string>{"c/f"}));
  EXPECT_EQ(disk.rename("c/none", "c/x"), ENOENT);
}

}  // namespace
}  // namespace moldau::runtime::simulated
