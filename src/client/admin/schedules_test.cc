#include "client/admin/schedules.h"

#include <gmock/gmock.h>

#include "client/scripted_broker_for_test.h"
#include "protocol/messages/delete_records_response.h"

namespace moldau::client {
namespace {

// The leader fails the first request with `error`, and cancels 7 records on the second.
client_result<int64_t> cancel_with_initial_error(protocol::ErrorCode error) {
  ScriptedEnvironment environment([&](ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) return connection.respond(request, all_api_versions());
    if (request.key == protocol::ApiKey::metadata) return connection.respond(request, single_topic_metadata({}));
    protocol::DeleteRecordsResponse response;
    response.topics.emplace_back().partitions.push_back(
        {.error_code = std::exchange(error, protocol::ErrorCode::none), .cancelled_count = 7});
    connection.respond(request, response);
  });
  client_result<int64_t> count;
  const auto work = [](runtime::Environment& env, client_result<int64_t>& into) -> task<void> {
    Cluster cluster(env, {});
    into = co_await cancel_pending_records(cluster, {"t", 0}, 0, 10);
    co_await cluster.close();
  };
  environment.run([&] { return work(environment, count); });
  return count;
}

TEST(CancelPendingRecords, is_retried_after_a_leader_change) {
  const auto count = cancel_with_initial_error(protocol::ErrorCode::not_leader_or_follower);
  ASSERT_TRUE(count);
  EXPECT_EQ(*count, 7);
}

TEST(CancelPendingRecords, reports_an_unknown_outcome) {
  const auto count = cancel_with_initial_error(protocol::ErrorCode::request_timed_out);
  ASSERT_FALSE(count);
  EXPECT_THAT(count.error().advice, ::testing::HasSubstr("may or may not"));
}

}  // namespace
}  // namespace moldau::client
