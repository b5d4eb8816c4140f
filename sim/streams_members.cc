// Members of a streams group (KIP-1071). The topology has one subtopology, which reads the main topic and has a
// changelog. Each active task therefore corresponds to one partition, and has standby tasks on other members.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "epoch_member.h"
#include "protocol/messages/streams_group_heartbeat_request.h"
#include "protocol/messages/streams_group_heartbeat_response.h"

namespace moldau::sim {

using client::client_result;
using protocol::ErrorCode;
using runtime::task;

namespace {

class StreamsMembership {
 public:
  using Change = client::ConsumerMembership::AssignmentChange;
  using Request = protocol::StreamsGroupHeartbeatRequest;
  using Response = protocol::StreamsGroupHeartbeatResponse;

  StreamsMembership(client::Cluster& cluster, client::ConsumerMembershipOptions options)
      : cluster_(cluster),
        options_(std::move(options)),
        member_id_(fmt::format("{:x}", cluster.environment().random())) {}

  task<client_result<Change>> maybe_heartbeat() {
    const runtime::Shard& shard = runtime::Shard::current();
    if (epoch_ > 0 && !owned_changed_ && shard.now_us() < last_heartbeat_us_ + heartbeat_interval_ms_ * 1000)
      co_return Change::none;
    const int64_t sent_us = shard.now_us();
    MOLDAU_CO_TRY(const Response response, co_await send(next_heartbeat()));
    const ErrorCode error = response.error_code;
    if (epoch_ > 0 && (error == ErrorCode::fenced_member_epoch || error == ErrorCode::unknown_member_id ||
                       error == ErrorCode::fenced_instance_id || error == ErrorCode::group_id_not_found)) {
      epoch_ = 0;
      assigned_ = owned_ = {};
      co_return Change::lost;
    }
    if (error != ErrorCode::none)
      co_return fail(
          client::server_error(error, "heartbeat to group " + options_.group_id, response.error_message.value_or("")));
    epoch_ = response.member_epoch;
    heartbeat_interval_ms_ = response.heartbeat_interval_ms;
    last_heartbeat_us_ = sent_us;
    owned_changed_ = false;
    if (response.active_tasks)
      assigned_ = {partitions_in(*response.active_tasks), partitions_in(*response.standby_tasks)};
    co_return assigned_ == owned_ ? Change::none : Change::assigned;
  }
  void acknowledge_assignment() {
    owned_ = assigned_;
    owned_changed_ = true;
  }
  task<client_result<Response>> leave() {
    return send(heartbeat(options_.instance_id ? static_leave_epoch : leave_epoch));
  }

  [[nodiscard]] const std::string& member_id() const { return member_id_; }
  [[nodiscard]] int32_t epoch() const { return epoch_; }
  [[nodiscard]] client::CommittingMember member_identity() const { return {epoch_, member_id_, options_.instance_id}; }
  [[nodiscard]] int64_t last_heartbeat_us() const { return last_heartbeat_us_; }
  [[nodiscard]] std::vector<client::TopicPartition> assignment() const {
    std::vector<client::TopicPartition> partitions;
    for (const int32_t partition : assigned_.active) partitions.push_back(topic_partition(partition));
    return partitions;
  }

 private:
  static constexpr int32_t leave_epoch = -1;
  static constexpr int32_t static_leave_epoch = -2;
  static constexpr const char* subtopology_id = "0";

  struct Tasks {
    std::vector<int32_t> active;
    std::vector<int32_t> standby;
    bool operator==(const Tasks&) const = default;
  };

  static std::vector<int32_t> partitions_in(const std::vector<Response::TaskIds>& tasks) {
    return tasks.empty() ? std::vector<int32_t>{} : tasks.front().partitions;
  }
  static std::vector<Request::TaskIds> tasks_of(const std::vector<int32_t>& partitions) {
    if (partitions.empty()) return {};
    return {{.subtopology_id = subtopology_id, .partitions = partitions}};
  }

  [[nodiscard]] Request heartbeat(int32_t epoch) const {
    Request request;
    request.group_id = options_.group_id;
    request.member_id = member_id_;
    request.member_epoch = epoch;
    request.instance_id = options_.instance_id;
    return request;
  }
  // Every heartbeat includes the member's owned tasks, so a heartbeat can safely be resent if its response is lost.
  [[nodiscard]] Request next_heartbeat() const {
    Request request = heartbeat(epoch_);
    request.active_tasks = tasks_of(owned_.active);
    request.standby_tasks = tasks_of(owned_.standby);
    request.warmup_tasks.emplace();
    if (epoch_ > 0) return request;
    request.rebalance_timeout_ms = options_.rebalance_timeout_ms;
    request.process_id = options_.instance_id.value_or(member_id_);
    auto& subtopology = request.topology.emplace(Request::Topology{}).subtopologies.emplace_back();
    subtopology.subtopology_id = subtopology_id;
    subtopology.source_topics = options_.topics;
    subtopology.state_changelog_topics.emplace_back().name = "changelog";
    return request;
  }
  task<client_result<Response>> send(Request request) {
    MOLDAU_CO_TRY(auto decoded, co_await cluster_.call_coordinator<Response>(
                                    options_.group_id, std::move(request),
                                    [](const Response& response) { return response.error_code; }));
    co_return std::move(decoded.message);
  }

  client::Cluster& cluster_;
  const client::ConsumerMembershipOptions options_;
  const std::string member_id_;
  int32_t epoch_ = 0;  // 0 if not a member
  Tasks assigned_;
  Tasks owned_;
  bool owned_changed_ = false;  // triggers an immediate heartbeat
  int64_t heartbeat_interval_ms_ = 0;
  int64_t last_heartbeat_us_ = 0;  // first send time of the last successful heartbeat
};

}  // namespace

task<void> join_streams_group(runtime::Environment& environment, Workload& workload, std::string group,
                              std::string instance_id, uint64_t seed) {
  return run_epoch_members<StreamsMembership>(environment, workload, std::move(group), std::move(instance_id), seed);
}

}  // namespace moldau::sim
