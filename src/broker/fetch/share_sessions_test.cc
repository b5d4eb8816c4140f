#include "broker/fetch/share_sessions.h"

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

using protocol::ErrorCode;

TEST(ShareSessions, validate_the_session_epoch) {
  ShareSessions sessions(2, 0);
  const int connection = 0, other = 0;
  EXPECT_EQ(sessions.open(&connection, "g", "m", 1).error(), ErrorCode::share_session_not_found);
  const auto first = sessions.open(&connection, "g", "m", 0);
  ASSERT_TRUE(first);
  EXPECT_EQ(sessions.open(&connection, "g", "m", 1).value(), *first);
  EXPECT_EQ(sessions.open(&connection, "g", "m", 1).error(), ErrorCode::invalid_share_session_epoch);
  EXPECT_EQ(sessions.open(&other, "g", "m", 2).error(), ErrorCode::share_session_not_found);
  EXPECT_EQ(sessions.open(&connection, "g", "m", -1).value(), *first);
  EXPECT_EQ(sessions.open(&connection, "g", "m", 2).error(), ErrorCode::share_session_not_found);
}

TEST(ShareSessions, are_limited_and_end_with_their_connection) {
  ShareSessions sessions(2, 3);
  const int a = 0, b = 0;
  const auto session_a = sessions.open(&a, "g", "m", 0);
  ASSERT_TRUE(sessions.open(&a, "g", "m", 0));  // replaces the existing session
  ASSERT_TRUE(sessions.open(&b, "g", "m", 0));
  EXPECT_EQ(sessions.open(&b, "g", "n", 0).error(), ErrorCode::share_session_limit_reached);
  EXPECT_EQ(sessions.close(&a), (*session_a)->holder->connection);
  EXPECT_EQ(sessions.close(&a), std::nullopt);
  EXPECT_TRUE(sessions.open(&b, "g", "n", 0));
}

TEST(ShareSessions, stay_within_the_memory_limit) {
  ShareSessions sessions(10, 0, {.limit_bytes = 300});
  const int connection = 0;
  EXPECT_EQ(sessions.open(&connection, std::string(400, 'g'), "m", 0).error(), ErrorCode::share_session_limit_reached);
  ShareSession& session = **sessions.open(&connection, "g", "m", 0);
  EXPECT_TRUE(session.add({zero_uuid, 0}) && session.add({zero_uuid, 1}) && session.add({zero_uuid, 0}));
  EXPECT_FALSE(session.add({zero_uuid, 2}));
  session.remove({zero_uuid, 1});
  EXPECT_TRUE(session.add({zero_uuid, 2}));
  session.move_to_end({zero_uuid, 0});
  EXPECT_EQ(session.partitions(), (std::list<TopicIdPartition>{{zero_uuid, 2}, {zero_uuid, 0}}));
}

}  // namespace
}  // namespace moldau::broker
