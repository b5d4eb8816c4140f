#include "quorum/raft/observer.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "protocol/topic_name.h"

namespace moldau::raft {

using protocol::ErrorCode;

namespace {

constexpr int32_t max_fetch_bytes = 8 << 20;

std::optional<Server> endpoint_of(const auto& nodes, int32_t id) {
  const auto found = std::ranges::find_if(nodes, [id](const auto& node) { return node.node_id == id; });
  if (found == nodes.end()) return std::nullopt;
  return Server{id, found->host, static_cast<uint16_t>(found->port)};
}

}  // namespace

std::vector<Server> with_voters(std::vector<Server> servers, const std::vector<Voter>& voters, int32_t self,
                                std::string_view listener_name) {
  for (const Voter& voter : voters) {
    const VoterEndpoint* endpoint = voter.id == self ? nullptr : find_endpoint(voter.endpoints, listener_name);
    const auto has_same_address = [endpoint](const Server& server) {
      return server.host == endpoint->host && server.port == endpoint->port;
    };
    if (endpoint != nullptr && std::ranges::none_of(servers, has_same_address))
      servers.push_back({voter.id, endpoint->host, endpoint->port});
  }
  return servers;
}

Observer::Observer(ObserverOptions options, LeaderEpoch epoch) : options_(std::move(options)), epoch_(epoch) {
  MOLDAU_ASSERT(!options_.bootstrap_servers.empty());
}

void Observer::observe_epoch(LeaderEpoch epoch, const std::optional<Server>& leader) {
  if (epoch < epoch_) return;
  if (epoch > epoch_) leader_.reset();
  epoch_ = epoch;
  if (!leader_) leader_ = leader;
}

void Observer::set_bootstrap_servers(std::vector<Server> servers) {
  MOLDAU_ASSERT(!servers.empty());
  if (servers == options_.bootstrap_servers) return;
  options_.bootstrap_servers = std::move(servers);
  next_bootstrap_ = 0;
}

protocol::FetchRequest Observer::make_fetch_request(const LogEnd& log) const {
  protocol::FetchRequest request;
  request.cluster_id = options_.cluster_id;
  request.replica_id = options_.node_id;
  request.replica_state.replica_id = options_.node_id;
  request.max_wait_ms = options_.max_wait_ms;
  request.max_bytes = max_fetch_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic = protocol::cluster_metadata_topic;
  topic.topic_id = metadata_topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch_.value();
  partition.fetch_offset = log.offset.value();
  partition.last_fetched_epoch = log.epoch.value();
  partition.replica_directory_id = options_.directory_id;
  partition.high_watermark = log.high_watermark.value();
  return request;
}

std::optional<Server> Observer::bootstrap_server(int32_t id) const {
  const auto found = std::ranges::find(options_.bootstrap_servers, id, &Server::id);
  return found == options_.bootstrap_servers.end() ? std::nullopt : std::optional(*found);
}

// Every response reports the leader of the sender's epoch; stale epochs are ignored. Kafka releases before 3.9 omit the
// leader's endpoint, but they support only static voters, so the endpoint can be taken from controller.quorum.voters.
std::optional<Observer::Retry> Observer::update_leader(const ReportedLeader& reported, ErrorCode error) {
  if (reported.epoch < epoch_.value()) {
    on_request_failed();
    return Retry{
        .reason = fmt::format("the controller is in stale epoch {}; this node is in epoch {}", reported.epoch, epoch_)};
  }
  const bool is_known_leader = leader_ && leader_->id == reported.id && reported.epoch == epoch_.value();
  const Server target = server();
  if (reported.epoch > epoch_.value()) leader_.reset();
  epoch_ = LeaderEpoch(reported.epoch);
  if (!is_known_leader && reported.id >= 0 && reported.id != options_.node_id) {
    leader_ = reported.endpoint ? reported.endpoint : bootstrap_server(reported.id);
    if (!leader_ && error == ErrorCode::none) leader_ = Server{reported.id, target.host, target.port};
  }
  if (error == ErrorCode::none) return std::nullopt;
  if (error == ErrorCode::fenced_leader_epoch || error == ErrorCode::not_leader_or_follower) {
    if (!is_known_leader && reported.id >= 0 && leader_)
      return Retry{.is_immediate = true, .reason = fmt::format("the leader is node {}", reported.id)};
    on_request_failed();
    return Retry{.reason = "the controller has no known quorum leader"};
  }
  on_request_failed();
  return Retry{.reason = std::string(protocol::error_message(error))};
}

Observer::Step Observer::on_fetch_response(const protocol::FetchResponse& response) {
  if (response.error_code == ErrorCode::inconsistent_cluster_id) return WrongCluster{};
  if (response.error_code != ErrorCode::none || response.responses.empty() ||
      response.responses.front().partitions.empty()) {
    on_request_failed();
    return Retry{.reason = std::string(protocol::error_message(response.error_code))};
  }
  const auto& partition = response.responses.front().partitions.front();
  const int32_t leader = partition.current_leader.leader_id;
  if (auto retry =
          update_leader({leader, partition.current_leader.leader_epoch, endpoint_of(response.node_endpoints, leader)},
                        partition.error_code))
    return std::move(*retry);
  if (partition.diverging_epoch.epoch >= 0)
    return Truncate{LeaderEpoch(partition.diverging_epoch.epoch), Offset(partition.diverging_epoch.end_offset)};
  if (partition.snapshot_id.epoch >= 0 && partition.snapshot_id.end_offset >= 0)
    return Download{{Offset(partition.snapshot_id.end_offset), LeaderEpoch(partition.snapshot_id.epoch)}};
  return Append{
      .records = partition.records.bytes, .leader_epoch = epoch_, .high_watermark = Offset(partition.high_watermark)};
}

protocol::FetchSnapshotRequest Observer::make_fetch_snapshot_request(SnapshotId id, int64_t position) const {
  protocol::FetchSnapshotRequest request;
  request.cluster_id = options_.cluster_id;
  request.replica_id = options_.node_id;
  request.max_bytes = max_fetch_bytes;
  auto& topic = request.topics.emplace_back();
  topic.name = protocol::cluster_metadata_topic;
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch_.value();
  partition.snapshot_id.end_offset = id.end_offset.value();
  partition.snapshot_id.epoch = id.epoch.value();
  partition.position = position;
  partition.replica_directory_id = options_.directory_id;
  return request;
}

std::variant<Observer::Chunk, Observer::Retry> Observer::on_snapshot_response(
    const protocol::FetchSnapshotResponse& response, SnapshotId id, int64_t position) {
  if (response.error_code != ErrorCode::none || response.topics.empty() || response.topics.front().partitions.empty()) {
    on_request_failed();
    return Retry{.reason = std::string(protocol::error_message(response.error_code))};
  }
  const auto& partition = response.topics.front().partitions.front();
  // The leader may delete a snapshot while it is being downloaded.
  if (partition.error_code == ErrorCode::snapshot_not_found)
    return Retry{.is_immediate = true, .reason = "the leader has deleted the snapshot"};
  if (partition.error_code != ErrorCode::none) {
    const int32_t leader = partition.current_leader.leader_id;
    const auto retry =
        update_leader({leader, partition.current_leader.leader_epoch, endpoint_of(response.node_endpoints, leader)},
                      partition.error_code);
    return retry.value_or(Retry{});
  }
  const bool is_requested_chunk = partition.snapshot_id.end_offset == id.end_offset.value() &&
                                  partition.snapshot_id.epoch == id.epoch.value() && partition.position == position &&
                                  !partition.unaligned_records.bytes.empty();
  if (!is_requested_chunk) return Retry{.reason = "the FetchSnapshot response does not contain the requested chunk"};
  return Chunk{.bytes = partition.unaligned_records.bytes, .size_bytes = partition.size};
}

void Observer::on_request_failed() {
  // Advance to the next bootstrap server even if the current server reported a leader, because that server's leader
  // information may be permanently stale.
  next_bootstrap_ = (next_bootstrap_ + 1) % options_.bootstrap_servers.size();
  leader_.reset();
}

}  // namespace moldau::raft
