#include "schedules/delivery/pending_records.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "schedules/delivery/record_times.h"

namespace moldau::delivery {
namespace {

TEST(PendingRecords, match_sorted_set_model) {
  using SortKey = std::tuple<int32_t, int64_t, int64_t>;  // negative priority, due time, offset
  std::mt19937_64 random(1);
  const auto random_below = [&random](int64_t end) {
    return static_cast<int64_t>(random() % static_cast<uint64_t>(end));
  };
  int64_t end = int64_t{1} << 60;
  PendingRecords pending(end);
  std::set<SortKey> model;
  for (int round = 0; round < 200; ++round) {
    const int64_t first = end + random_below(int64_t{1} << 36);
    end = first + 1 + random_below(300);
    const PendingRange range{{first, end}, max_due_ms / 20 * random_below(21), static_cast<int32_t>(random_below(3))};
    pending.add(range);
    for (int64_t offset = first; offset < end; ++offset) model.emplace(-range.priority, range.due_ms, offset);
    const int64_t cancelled = first + random_below(600);
    pending.erase({cancelled, cancelled + 1});
    model.erase({-range.priority, range.due_ms, cancelled});

    const int64_t now_ms = max_due_ms / 20 * random_below(21);
    std::vector<SortKey> expected;
    std::ranges::copy_if(model, std::back_inserter(expected),
                         [&](const SortKey& key) { return get<1>(key) <= now_ms; });
    ASSERT_EQ(pending.count_due(now_ms), std::ssize(expected));
    expected.resize(std::min<size_t>(expected.size(), 200));
    std::vector<SortKey> actual;
    for (const PendingRange& due : pending.take_due(now_ms, 200))
      for (int64_t offset = due.offsets.first; offset < due.offsets.end; ++offset)
        model.erase(actual.emplace_back(-due.priority, due.due_ms, offset));
    ASSERT_EQ(actual, expected);
    ASSERT_EQ(pending.count(), std::ssize(model));
  }
}

}  // namespace
}  // namespace moldau::delivery
