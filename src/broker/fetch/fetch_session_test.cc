#include "broker/fetch/fetch_session.h"

#include <gtest/gtest.h>

#include "runtime/simulated/world.h"

namespace moldau::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr int16_t by_name = 12;

FetchRequest fetch(int32_t session_id, int32_t epoch, std::vector<int32_t> partitions,
                   std::vector<int32_t> forgotten = {}) {
  FetchRequest request;
  request.session_id = session_id;
  request.session_epoch = epoch;
  if (!partitions.empty()) {
    auto& topic = request.topics.emplace_back();
    topic.topic = "t";
    for (const int32_t partition : partitions) topic.partitions.emplace_back().partition = partition;
  }
  if (!forgotten.empty()) {
    auto& topic = request.forgotten_topics_data.emplace_back();
    topic.topic = "t";
    topic.partitions = forgotten;
  }
  return request;
}

std::vector<int32_t> partitions(const FetchContext& context) {
  std::vector<int32_t> numbers;
  for (const FetchItem* item : context.items_to_read({}, false)) numbers.push_back(item->partition);
  return numbers;
}

TEST(FetchSessions, final_epoch_creates_no_session) {
  FetchSessionCache cache(10, 1);
  const auto context = cache.open(fetch(0, -1, {0, 1}), by_name, 0);
  EXPECT_EQ(context.session->id, 0);
  EXPECT_EQ(partitions(context), (std::vector{0, 1}));
  EXPECT_EQ(cache.size(), 0U);
}

TEST(FetchSessions, incremental_fetch_updates_the_session) {
  FetchSessionCache cache(10, 1);
  const int32_t id = cache.open(fetch(0, 0, {0, 1, 2}), by_name, 0).session->id;
  ASSERT_NE(id, 0);
  EXPECT_EQ(partitions(cache.open(fetch(id, 1, {}), by_name, 1)), (std::vector{0, 1, 2}));
  EXPECT_EQ(partitions(cache.open(fetch(id, 2, {5}, {1}), by_name, 2)), (std::vector{0, 2, 5}));
  EXPECT_EQ(cache.open(fetch(id, 2, {}), by_name, 3).error, ErrorCode::invalid_fetch_session_epoch);
  EXPECT_EQ(cache.open(fetch(id + 1, 3, {}), by_name, 3).error, ErrorCode::fetch_session_id_not_found);
  EXPECT_EQ(cache.open(fetch(id, 3, {}), 13, 3).error, ErrorCode::fetch_session_topic_id_error);
}

TEST(FetchSessions, rejects_a_concurrent_request_for_the_same_session) {
  FetchSessionCache cache(10, 1);
  const auto parked = cache.open(fetch(0, 0, {0, 1}), by_name, 0);
  EXPECT_EQ(cache.open(fetch(parked.session->id, 1, {}, {0}), by_name, 1).error,
            ErrorCode::invalid_fetch_session_epoch);
  EXPECT_EQ(partitions(parked), (std::vector{0, 1}));
}

TEST(FetchSessions, incremental_response_includes_only_changed_partitions) {
  FetchSessionCache cache(10, 1);
  FetchResponse::PartitionData data;
  data.high_watermark = 7;
  data.log_start_offset = 0;
  int32_t id = 0;
  {
    auto first = cache.open(fetch(0, 0, {0, 1}), by_name, 0);
    id = first.session->id;
    for (FetchItem* item : first.items_to_read({}, false))
      EXPECT_TRUE(first.update_and_should_include(*item, data, false)) << "a full response includes all partitions";
  }
  {
    auto second = cache.open(fetch(id, 1, {}), by_name, 1);
    const auto items = second.items_to_read({}, false);
    EXPECT_FALSE(second.update_and_should_include(*items[0], data, false));
    data.high_watermark = 8;
    EXPECT_TRUE(second.update_and_should_include(*items[1], data, false));
  }
  {
    auto third = cache.open(fetch(id, 2, {}), by_name, 2);
    const auto items = third.items_to_read({}, false);
    data.high_watermark = 7;
    EXPECT_TRUE(third.update_and_should_include(*items[0], data, true)) << "records are always included";
  }
  EXPECT_EQ(partitions(cache.open(fetch(id, 3, {}), by_name, 3)), (std::vector{1, 0}))
      << "a partition that returned records goes last";
}

TEST(FetchSessions, resends_the_high_watermark_after_follower_truncation) {
  FetchSessionCache cache(10, 1);
  FetchResponse::PartitionData data;
  data.high_watermark = 7;
  data.diverging_epoch.epoch = 1;
  int32_t id = 0;
  {
    auto first = cache.open(fetch(0, 0, {0}), by_name, 0);
    id = first.session->id;
    (void)first.update_and_should_include(*first.items_to_read({}, false)[0], data, false);
  }
  data.diverging_epoch.epoch = -1;
  auto second = cache.open(fetch(id, 1, {}), by_name, 1);
  EXPECT_TRUE(second.update_and_should_include(*second.items_to_read({}, false)[0], data, false));
}

TEST(FetchSessions, includes_a_partition_again_after_its_error_clears) {
  FetchSessionCache cache(10, 1);
  FetchResponse::PartitionData data;
  data.high_watermark = 7;
  data.error_code = ErrorCode::not_leader_or_follower;
  int32_t id = 0;
  {
    auto first = cache.open(fetch(0, 0, {0}), by_name, 0);
    id = first.session->id;
    (void)first.update_and_should_include(*first.items_to_read({}, false)[0], data, false);
  }
  auto second = cache.open(fetch(id, 1, {}), by_name, 1);
  data.error_code = ErrorCode::none;
  EXPECT_TRUE(second.update_and_should_include(*second.items_to_read({}, false)[0], data, false));
}

// If the leader did not resend the high watermark, the follower's high watermark would stall until the next append.
TEST(FetchSessions, resends_partition_state_when_a_follower_restarts_replication) {
  for (const int32_t epoch : {0, 1}) {
    SCOPED_TRACE(epoch);
    FetchSessionCache cache(10, 1);
    FetchResponse::PartitionData data;
    data.high_watermark = 7;
    data.log_start_offset = 0;
    int32_t id = 0;
    {
      auto first = cache.open(fetch(0, 0, {0}), by_name, 0);
      id = first.session->id;
      EXPECT_TRUE(first.update_and_should_include(*first.items_to_read({}, false)[0], data, false));
    }
    FetchRequest request = fetch(id, 1, {0});
    request.topics[0].partitions[0].current_leader_epoch = epoch;
    auto second = cache.open(request, by_name, 1);
    EXPECT_TRUE(second.update_and_should_include(*second.items_to_read({}, false)[0], data, false));
  }
}

TEST(FetchSessions, a_full_cache_evicts_a_session_only_after_two_idle_minutes) {
  FetchSessionCache cache(1, 1);
  const int32_t first = cache.open(fetch(0, 0, {0}), by_name, 0).session->id;
  EXPECT_EQ(cache.open(fetch(0, 0, {0}), by_name, 1).session->id, 0);
  const int32_t later = cache.open(fetch(0, 0, {0}), by_name, 130'000'000).session->id;
  EXPECT_NE(later, 0);
  EXPECT_EQ(cache.open(fetch(first, 1, {}), by_name, 130'000'001).error, ErrorCode::fetch_session_id_not_found);
}

TEST(FetchSessions, belong_to_the_creating_principal) {
  FetchSessionCache cache(10, 1);
  const int32_t id = cache.open(fetch(0, 0, {0}), by_name, 0, "alice").session->id;
  ASSERT_NE(id, 0);
  EXPECT_EQ(cache.open(fetch(id, 1, {}), by_name, 0, "bob").error, ErrorCode::fetch_session_id_not_found);
  (void)cache.open(fetch(id, -1, {1}), by_name, 0, "bob");  // tries to close the session
  EXPECT_EQ(partitions(cache.open(fetch(id, 1, {}), by_name, 0, "alice")), std::vector<int32_t>{0});
}

TEST(FetchSessions, stay_within_the_memory_limit) {
  // Room for about five partitions in total, and four per session.
  FetchSessionCache cache(10, 1, {.limit_bytes = 2000, .max_session_bytes = 1650});
  EXPECT_EQ(cache.open(fetch(0, 0, {0, 1, 2, 3, 4}), by_name, 0).session->id, 0);
  const int32_t id = cache.open(fetch(0, 0, {0, 1, 2}), by_name, 0).session->id;
  ASSERT_NE(id, 0);
  const FetchContext without_session = cache.open(fetch(0, 0, {0, 1, 2}), by_name, 0);
  EXPECT_EQ(without_session.session->id, 0);
  EXPECT_EQ(partitions(without_session), (std::vector{0, 1, 2}));
  EXPECT_EQ(cache.open(fetch(id, 1, {3, 4}), by_name, 0).error, ErrorCode::fetch_session_id_not_found);
  EXPECT_NE(cache.open(fetch(0, 0, {0, 1, 2}), by_name, 0).session->id, 0)
      << "the closed session's memory was released";
}

// Opens a session with three idle partitions. Returns the session id and the partitions' watches.
std::pair<int32_t, std::vector<std::shared_ptr<ItemWatch>>> idle_session(FetchSessionCache& cache) {
  const FetchContext context = cache.open(fetch(0, 0, {0, 1, 2}), by_name, 0);
  std::vector<std::shared_ptr<ItemWatch>> watches;
  for (FetchItem* item : context.items_to_read({}, false)) {
    item->is_idle = true;
    watches.push_back(item->watch);
  }
  context.session->queue.remove_idle();
  return {context.session->id, watches};
}

TEST(FetchSessions, read_an_idle_partition_only_if_it_changes_or_is_requested) {
  FetchSessionCache cache(10, 1);
  const auto [id, watches] = idle_session(cache);
  EXPECT_TRUE(partitions(cache.open(fetch(id, 1, {}), by_name, 0)).empty());
  watches[0]->fire();
  EXPECT_EQ(partitions(cache.open(fetch(id, 2, {2}), by_name, 0)), (std::vector{0, 2}));
}

TEST(FetchSessions, ignore_watches_of_removed_partitions_and_sessions) {
  FetchSessionCache cache(10, 1);
  const auto [id, watches] = idle_session(cache);
  watches[0]->fire();
  EXPECT_TRUE(partitions(cache.open(fetch(id, 1, {}, {0}), by_name, 0)).empty());
  watches[1]->fire();
  (void)cache.open(fetch(id, -1, {}), by_name, 0);
  watches[2]->fire();
  for (const auto& watch : watches) EXPECT_EQ(watch.use_count(), 1);
}

runtime::task<void> change_between_read_and_wait(bool& is_woken) {
  FetchSessionCache cache(10, 1);
  const auto [id, watches] = idle_session(cache);
  const FetchContext context = cache.open(fetch(id, 1, {}), by_name, 0);
  EXPECT_TRUE(partitions(context).empty());
  watches[0]->fire();
  const auto waiter = std::make_shared<replicas::FetchWatch>(runtime::Shard::current());
  context.session->queue.set_waiter(waiter);
  is_woken = waiter->is_done();
  co_return;
}

TEST(FetchSessions, do_not_wait_if_a_partition_has_changed_during_the_read) {
  runtime::simulated::World world(1);
  bool is_woken = false;
  world.boot(world.add_node("node"), [&](runtime::Environment&) { return change_between_read_and_wait(is_woken); });
  EXPECT_TRUE(world.run_until([&] { return is_woken; }, 1'000'000));
}

}  // namespace
}  // namespace moldau::broker
