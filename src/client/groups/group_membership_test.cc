#include "client/groups/group_membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>

#include "client/groups/consumer_protocol.h"
#include "client/scripted_broker_for_test.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/sync_group_request.h"
#include "protocol/messages/sync_group_response.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

template <class Response>
Response with_code(ErrorCode code) {
  Response response;
  response.error_code = code;
  return response;
}

// The coordinator of a group led by the member under test. Each injected error is returned once, in order, and later
// requests succeed. A member receives `forced_assignment` if it is set, and the leader's assignment otherwise.
struct Coordinator {
  std::map<std::string, int32_t> topics{{"t", 3}};
  std::vector<protocol::JoinGroupResponse::JoinGroupResponseMember> other_members;  // the other members
  std::string leader = "member-1";
  std::vector<TopicPartition> forced_assignment;
  std::deque<ErrorCode> join_errors, sync_errors, heartbeat_errors, leave_errors;
  ErrorCode member_leave_error = ErrorCode::none;

  std::vector<std::string> joins;   // member id of each join, "-" if empty
  std::vector<std::string> leaves;  // member id and instance id
  std::map<std::string, std::vector<TopicPartition>>
      leader_assignments;  // the leader's assignments in the last SyncGroup
  int find_coordinator_requests = 0;
  int heartbeats = 0;
  int32_t generation = 0;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions:
        return connection.respond(request, all_api_versions());
      case ApiKey::metadata:
        return connection.respond(request, metadata(decode<protocol::MetadataRequest>(request)));
      case ApiKey::find_coordinator: {
        ++find_coordinator_requests;
        return connection.respond(request, scripted_coordinator());
      }
      case ApiKey::join_group:
        return connection.respond(request, join(decode<protocol::JoinGroupRequest>(request)));
      case ApiKey::sync_group:
        return connection.respond(request, sync(decode<protocol::SyncGroupRequest>(request)));
      case ApiKey::heartbeat: {
        const auto heartbeat = decode<protocol::HeartbeatRequest>(request);
        EXPECT_EQ(heartbeat.generation_id, generation);
        ++heartbeats;
        return connection.respond(request,
                                  with_code<protocol::HeartbeatResponse>(next_injected_error(heartbeat_errors)));
      }
      case ApiKey::leave_group: {
        const auto leaving = decode<protocol::LeaveGroupRequest>(request).members.at(0);
        leaves.push_back(leaving.member_id + " " + leaving.group_instance_id.value_or("-"));
        auto response = with_code<protocol::LeaveGroupResponse>(next_injected_error(leave_errors));
        response.members.emplace_back().error_code = member_leave_error;
        return connection.respond(request, response);
      }
      default:
        return connection.close_from_broker();
    }
  }

  protocol::MetadataResponse metadata(const protocol::MetadataRequest& request) const {
    protocol::MetadataResponse response = single_broker_metadata();
    for (const auto& entry : request.topics.value()) {
      auto& topic = response.topics.emplace_back();
      topic.name = *entry.name;
      const auto found = topics.find(*entry.name);
      if (found == topics.end()) topic.error_code = ErrorCode::unknown_topic_or_partition;
      for (int32_t i = 0; found != topics.end() && i < found->second; ++i) {
        auto& partition = topic.partitions.emplace_back();
        partition.partition_index = i;
        partition.leader_id = 1;
      }
    }
    return response;
  }

  protocol::JoinGroupResponse join(const protocol::JoinGroupRequest& request) {
    joins.push_back(request.member_id.empty() ? "-" : request.member_id);
    const ErrorCode error = next_injected_error(join_errors);
    auto response = with_code<protocol::JoinGroupResponse>(error);
    response.member_id = "member-1";
    if (error != ErrorCode::none) return response;
    response.generation_id = ++generation;
    response.protocol_name = request.protocols.at(0).name;
    response.leader = leader;
    if (leader != response.member_id) return response;
    response.members = other_members;
    auto& self = response.members.emplace_back();
    self.member_id = response.member_id;
    self.group_instance_id = request.group_instance_id;
    self.metadata = request.protocols.at(0).metadata;
    return response;
  }

  protocol::SyncGroupResponse sync(const protocol::SyncGroupRequest& request) {
    leader_assignments.clear();
    for (const auto& entry : request.assignments)
      leader_assignments[entry.member_id] = decode_assignment(entry.assignment);
    auto response = with_code<protocol::SyncGroupResponse>(next_injected_error(sync_errors));
    response.assignment =
        encode_assignment(forced_assignment.empty() ? leader_assignments[request.member_id] : forced_assignment);
    return response;
  }
};

using MemberScenario = std::function<task<void>(GroupMembership&)>;

task<void> run_member(ScriptedEnvironment& environment, const MemberScenario& scenario,
                      GroupMembershipOptions options) {
  ClusterOptions cluster_options;
  cluster_options.bootstrap = {{"script", 9092}};
  cluster_options.retry_backoff_ms = 1;
  Cluster cluster(environment, cluster_options);
  {
    GroupMembership member(cluster, std::move(options));
    co_await scenario(member);
  }
  co_await cluster.close();
}

// Runs `scenario` as a group member. With the default options, a heartbeat is always due.
void as_member(Coordinator& coordinator, const MemberScenario& scenario,
               GroupMembershipOptions options = {.group_id = "g", .topics = {"t"}, .heartbeat_interval_ms = 0}) {
  ScriptedEnvironment environment([&coordinator](ScriptedConnection& connection, const ScriptedRequest& request) {
    coordinator(connection, request);
  });
  environment.run([&]() -> task<void> { return run_member(environment, scenario, options); });
}

const std::vector<TopicPartition> all_test_partitions = {{"t", 0}, {"t", 1}, {"t", 2}};

TEST(GroupMembership, rejoins_with_assigned_member_id_and_leads_single_member_group) {
  Coordinator coordinator;
  coordinator.join_errors = {ErrorCode::member_id_required};
  as_member(coordinator, [](GroupMembership& member) -> task<void> {
    EXPECT_EQ(member.generation(), -1);
    EXPECT_TRUE(co_await member.join());
    EXPECT_TRUE(member.has_joined());
    EXPECT_EQ(member.assignment(), all_test_partitions);
    EXPECT_EQ(member.member_identity().generation, 1);
    EXPECT_EQ(member.member_identity().member_id, "member-1");
  });
  EXPECT_THAT(coordinator.joins, ElementsAre("-", "member-1"));
}

TEST(GroupMembership, leader_assigns_existing_topics_to_all_members) {
  Coordinator coordinator;
  coordinator.topics = {{"t", 3}, {"u", 1}};
  auto& other = coordinator.other_members.emplace_back();
  other.member_id = "member-2";
  other.metadata = encode_subscription({"t", "u", "deleted"});
  as_member(coordinator, [](GroupMembership& member) -> task<void> {
    EXPECT_TRUE(co_await member.join());
    EXPECT_THAT(member.assignment(), ElementsAre(TopicPartition{"t", 0}, TopicPartition{"t", 1}));
  });
  EXPECT_THAT(coordinator.leader_assignments["member-2"], ElementsAre(TopicPartition{"t", 2}, TopicPartition{"u", 0}));
}

TEST(GroupMembership, follower_receives_assignment_without_computing_one) {
  Coordinator coordinator;
  coordinator.leader = "member-9";
  coordinator.forced_assignment = {{"t", 2}};
  as_member(coordinator, [](GroupMembership& member) -> task<void> {
    EXPECT_TRUE(co_await member.join());
    EXPECT_THAT(member.assignment(), ElementsAre(TopicPartition{"t", 2}));
  });
  EXPECT_THAT(coordinator.leader_assignments, IsEmpty());
}

TEST(GroupMembership, rediscovers_moved_coordinator_and_waits_while_it_loads) {
  Coordinator coordinator;
  coordinator.join_errors = {ErrorCode::not_coordinator, ErrorCode::coordinator_load_in_progress};
  as_member(coordinator, [](GroupMembership& member) -> task<void> { EXPECT_TRUE(co_await member.join()); });
  EXPECT_EQ(coordinator.find_coordinator_requests, 3);
}

TEST(GroupMembership, rejoins_after_rebalance_between_join_and_sync) {
  Coordinator coordinator;
  coordinator.sync_errors = {ErrorCode::rebalance_in_progress, ErrorCode::unknown_member_id};
  as_member(coordinator, [](GroupMembership& member) -> task<void> {
    EXPECT_TRUE(co_await member.join());
    EXPECT_EQ(member.generation(), 3);
  });
  EXPECT_THAT(coordinator.joins, ElementsAre("-", "member-1", "-"));  // UNKNOWN_MEMBER_ID resets the id
}

TEST(GroupMembership, non_retriable_error_fails_join_immediately) {
  Coordinator coordinator;
  coordinator.join_errors = {ErrorCode::group_authorization_failed};
  as_member(coordinator, [](GroupMembership& member) -> task<void> {
    const auto joined = co_await member.join();
    EXPECT_FALSE(joined);
    EXPECT_EQ(joined.error().code, ErrorCode::group_authorization_failed);
    EXPECT_FALSE(member.has_joined());
  });
  EXPECT_EQ(coordinator.joins.size(), 1u);
}

TEST(GroupMembership, sends_a_heartbeat_when_one_is_due_and_not_before) {
  Coordinator coordinator;
  as_member(coordinator, [&coordinator](GroupMembership& member) -> task<void> {
    EXPECT_FALSE(*co_await member.maybe_heartbeat());  // has not joined
    EXPECT_TRUE(co_await member.join());
    EXPECT_TRUE(*co_await member.maybe_heartbeat());
    EXPECT_EQ(coordinator.heartbeats, 1);
  });
  Coordinator idle_coordinator;
  as_member(idle_coordinator,
            [](GroupMembership& member) -> task<void> {
              EXPECT_TRUE(co_await member.join());
              EXPECT_TRUE(*co_await member.maybe_heartbeat());
            },
            {.group_id = "g", .topics = {"t"}, .heartbeat_interval_ms = 3'600'000});
  EXPECT_EQ(idle_coordinator.heartbeats, 0);
}

// A rejoining member keeps its member id unless the coordinator has forgotten that id. With a new id, the rebalance
// would wait for the old member, which never rejoins.
TEST(GroupMembership, rejoins_when_generation_ends) {
  for (const auto& [code, next_id] :
       {std::pair(ErrorCode::rebalance_in_progress, "member-1"), std::pair(ErrorCode::illegal_generation, "member-1"),
        std::pair(ErrorCode::unknown_member_id, "-")}) {
    Coordinator coordinator;
    coordinator.heartbeat_errors = {code};
    as_member(coordinator, [](GroupMembership& member) -> task<void> {
      EXPECT_TRUE(co_await member.join());
      EXPECT_FALSE(*co_await member.maybe_heartbeat());
      EXPECT_FALSE(member.has_joined());
      EXPECT_TRUE(co_await member.join());
      EXPECT_EQ(member.generation(), 2);
    });
    EXPECT_THAT(coordinator.joins, ElementsAre("-", next_id));
  }
}

TEST(GroupMembership, fenced_static_member_does_not_reclaim_instance_id) {
  Coordinator coordinator;
  coordinator.heartbeat_errors = {ErrorCode::fenced_instance_id};
  coordinator.join_errors = {ErrorCode::none, ErrorCode::fenced_instance_id};
  as_member(coordinator,
            [](GroupMembership& member) -> task<void> {
              EXPECT_TRUE(co_await member.join());
              const auto heartbeat_result = co_await member.maybe_heartbeat();
              EXPECT_FALSE(heartbeat_result.has_value());
              EXPECT_EQ(heartbeat_result.error().code, ErrorCode::fenced_instance_id);
              EXPECT_FALSE(co_await member.join());
            },
            {.group_id = "g", .instance_id = "i", .topics = {"t"}, .heartbeat_interval_ms = 0});
  EXPECT_EQ(coordinator.joins.size(), 2u);
}

TEST(GroupMembership, sends_leave_group_once_and_only_after_joining) {
  Coordinator coordinator;
  as_member(coordinator,
            [](GroupMembership& member) -> task<void> {
              EXPECT_TRUE(co_await member.leave());
              EXPECT_TRUE(co_await member.join());
              EXPECT_TRUE(co_await member.leave());
              EXPECT_FALSE(member.has_joined());
              EXPECT_FALSE(*co_await member.maybe_heartbeat());
              EXPECT_TRUE(co_await member.leave());
            },
            {.group_id = "g", .instance_id = "i", .topics = {"t"}, .heartbeat_interval_ms = 0});
  EXPECT_THAT(coordinator.leaves, ElementsAre("member-1 i"));
  EXPECT_EQ(coordinator.heartbeats, 0);
}

// Since version 3, the LeaveGroup response has an error code per member (KIP-345).
TEST(GroupMembership, leave_reports_member_errors_except_unknown_member_id) {
  for (const auto& [code, has_left] :
       {std::pair(ErrorCode::fenced_instance_id, false), std::pair(ErrorCode::unknown_member_id, true)}) {
    Coordinator coordinator;
    coordinator.member_leave_error = code;
    as_member(coordinator, [has_left](GroupMembership& member) -> task<void> {
      EXPECT_TRUE(co_await member.join());
      EXPECT_EQ((co_await member.leave()).has_value(), has_left);
    });
  }
}

}  // namespace
}  // namespace moldau::client
