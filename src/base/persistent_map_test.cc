#include "base/persistent_map.h"

#include <gtest/gtest.h>

#include <cmath>
#include <map>
#include <random>
#include <string>

namespace moldau {
namespace {

TEST(PersistentMap, agrees_with_std_map_under_random_changes_and_preserves_old_copies) {
  std::mt19937_64 random(7);
  PersistentMap<int, int> map;
  std::map<int, int> model;
  std::vector<std::pair<PersistentMap<int, int>, std::map<int, int>>> snapshots;
  for (int step = 0; step < 20'000; ++step) {
    const int key = static_cast<int>(random() % 700);
    if (random() % 3 != 0) {
      EXPECT_EQ(map.insert_or_assign(key, step), !model.contains(key));
      model[key] = step;
    } else {
      EXPECT_EQ(map.erase(key), model.erase(key) == 1);
    }
    ASSERT_EQ(map.size(), model.size());
    if (step % 997 == 0) snapshots.emplace_back(map, model);
  }
  snapshots.emplace_back(map, model);
  for (const auto& [copy, expected] : snapshots) {
    EXPECT_TRUE(std::equal(copy.begin(), copy.end(), expected.begin(), expected.end()));
    for (int key = -1; key < 701; ++key) {
      const auto found = expected.find(key);
      EXPECT_EQ(copy.contains(key), found != expected.end());
      const auto next = expected.lower_bound(key);
      const auto it = copy.lower_bound(key);
      ASSERT_EQ(it == copy.end(), next == expected.end());
      if (next != expected.end()) EXPECT_EQ(it->first, next->first);
    }
  }
}

TEST(PersistentMap, stays_balanced_when_filled_in_order_and_emptied) {
  PersistentMap<int, int> map;
  for (int i = 0; i < 10'000; ++i) map.insert_or_assign(i, i);
  EXPECT_LE(map.height(), static_cast<int>(1.45 * std::log2(10'000)) + 1);
  for (int i = 0; i < 9'000; ++i) map.erase(i);
  EXPECT_LE(map.height(), static_cast<int>(1.45 * std::log2(1'000)) + 1);
}

TEST(PersistentMap, finds_by_string_view) {
  PersistentMap<std::string, int> map;
  map.insert_or_assign("b", 2);
  map.insert_or_assign("a", 1);
  ASSERT_NE(map.find(std::string_view("a")), nullptr);
  EXPECT_EQ(*map.find(std::string_view("a")), 1);
  EXPECT_EQ(map.find(std::string_view("c")), nullptr);
}

TEST(PersistentMap, equality_is_independent_of_insertion_order) {
  PersistentMap<int, int> ascending;
  PersistentMap<int, int> descending;
  for (int i = 0; i < 100; ++i) ascending.insert_or_assign(i, i), descending.insert_or_assign(99 - i, 99 - i);
  EXPECT_EQ(ascending, descending);
  descending.insert_or_assign(5, 6);
  EXPECT_NE(ascending, descending);
}

}  // namespace
}  // namespace moldau
