// Tests requests that list many groups: every group gets a result, and each __consumer_offsets partition is written
// only once.
#include <set>

#include "protocol/messages/delete_groups_request.h"
#include "protocol/messages/delete_groups_response.h"
#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using protocol::ErrorCode;
using runtime::task;

constexpr int group_count = 100;

std::string group_name(int i) { return "group-" + std::to_string(i); }

task<void> commit_offset_in_each_group(TestBroker& broker) {
  co_await replicas::create(broker, "t", 1);
  protocol::FindCoordinatorRequest find;
  find.coordinator_keys = {"any"};
  (void)co_await broker.send<protocol::FindCoordinatorResponse>(std::move(find));  // creates __consumer_offsets
  for (int i = 0; i < group_count; ++i) {
    protocol::OffsetCommitRequest request;
    request.group_id = group_name(i);
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().committed_offset = 1;
    const auto response = co_await broker.send<protocol::OffsetCommitResponse>(std::move(request), 9);
    EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  }
}

std::vector<std::string> group_ids_with_unknown() {
  std::vector<std::string> groups{"unknown"};
  for (int i = 0; i < group_count; ++i) groups.push_back(group_name(i));
  return groups;
}

// Checks that each group has exactly one result, and that only the unknown group has an error.
void check(const auto& results) {
  std::set<std::string> seen;
  for (const auto& entry : results) {
    EXPECT_TRUE(seen.insert(entry.group_id).second) << entry.group_id;
    EXPECT_EQ(entry.error_code, entry.group_id == "unknown" ? ErrorCode::group_id_not_found : ErrorCode::none);
  }
  EXPECT_EQ(seen.size(), group_count + 1U);
}

TEST(ManyGroups, are_described_and_deleted_together) {
  replicas::Machine machine;
  int writes = 0;
  machine.world.set_trace_sink([&writes](const std::string& line) {
    if (line.contains("partial write")) return;  // the first part of a write that is traced again when it completes
    if (line.contains(" write /") && line.contains("__consumer_offsets") && line.contains(".log")) ++writes;
  });
  machine.run([&writes](TestBroker& broker) -> task<void> {
    co_await commit_offset_in_each_group(broker);
    protocol::DescribeGroupsRequest describe;
    describe.groups = group_ids_with_unknown();
    check((co_await broker.send<protocol::DescribeGroupsResponse>(std::move(describe))).groups);
    writes = 0;
    protocol::DeleteGroupsRequest remove;
    remove.groups_names = group_ids_with_unknown();
    check((co_await broker.send<protocol::DeleteGroupsResponse>(std::move(remove))).results);
    EXPECT_EQ(writes, 2) << "expected one write per __consumer_offsets partition";
  });
  machine.world.set_trace_sink(nullptr);
}

}  // namespace
}  // namespace moldau::broker
