#include "quorum/metadata_fetch_handler.h"

#include <algorithm>

#include "base/log.h"
#include "protocol/topic_name.h"

namespace moldau::quorum {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::FetchSnapshotRequest;
using protocol::FetchSnapshotResponse;
using protocol::Records;
using runtime::task;

namespace {

constexpr int16_t first_fetch_version_with_topic_ids = 13;
constexpr int16_t first_fetch_version_with_endpoints = 17;
constexpr int16_t first_snapshot_version_with_endpoints = 1;
constexpr int32_t max_fetch_size_bytes = 8 << 20;  // as in Kafka; a larger batch is sent on its own

bool targets_metadata_log(const FetchRequest& request, int16_t version) {
  if (request.topics.size() != 1 || request.topics[0].partitions.size() != 1) return false;
  const auto& topic = request.topics[0];
  const bool is_metadata_topic = version >= first_fetch_version_with_topic_ids
                                     ? topic.topic_id == metadata_topic_id
                                     : topic.topic == protocol::cluster_metadata_topic;
  return is_metadata_topic && topic.partitions[0].partition == 0;
}

bool is_valid(const FetchRequest& request) {
  const auto& partition_request = request.topics[0].partitions[0];
  return request.max_wait_ms >= 0 && partition_request.fetch_offset >= 0 && partition_request.last_fetched_epoch >= 0 &&
         partition_request.last_fetched_epoch <= partition_request.current_leader_epoch;
}

int32_t replica_id_of(const FetchRequest& request) {
  return request.replica_state.replica_id >= 0 ? request.replica_state.replica_id : request.replica_id;
}

// Whether this node has won an election but has not yet written the first batch of its epoch. It must not serve fetches
// in that state, because a truncation from its time as a follower may still be in progress. A replica that fetched a
// record about to be truncated would mistake that record for the record later committed at the same offset.
bool is_leader_elect(const raft::Quorum& quorum) {
  return quorum.elections().role() == raft::Elections::Role::leader && quorum.history().last_epoch() != quorum.epoch();
}

bool should_respond(const FileResponse<FetchResponse>& fetched) {
  const auto& partition = fetched.response.responses[0].partitions[0];
  return partition.error_code != ErrorCode::none || fetched.file != nullptr ||
         partition.diverging_epoch.end_offset >= 0 || partition.snapshot_id.end_offset >= 0;
}

}  // namespace

ErrorCode MetadataFetchHandler::check_epoch(int32_t leader_epoch) const {
  if (leader_epoch < quorum_.epoch().value()) return ErrorCode::fenced_leader_epoch;
  if (leader_epoch > quorum_.epoch().value()) return ErrorCode::unknown_leader_epoch;
  if (is_leader_elect(quorum_)) return ErrorCode::unknown_leader_epoch;
  const bool is_leader = quorum_.elections().role() == raft::Elections::Role::leader;
  return is_leader ? ErrorCode::none : ErrorCode::not_leader_or_follower;
}

// --- Fetch ---

// Every response identifies the current leader, so that a node can discover the leader through any controller.
FetchResponse MetadataFetchHandler::make_response(const MetadataFetchContext& context) const {
  FetchResponse response;
  auto& topic = response.responses.emplace_back();
  topic.topic = protocol::cluster_metadata_topic;
  topic.topic_id = metadata_topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.high_watermark = -1;
  partition.current_leader.leader_id = quorum_.elections().leader();
  partition.current_leader.leader_epoch = quorum_.epoch().value();
  partition.records = Records(ByteView());
  const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(partition.current_leader.leader_id, context.listener_name);
  if (context.version >= first_fetch_version_with_endpoints && endpoint != nullptr)
    response.node_endpoints.push_back(
        {partition.current_leader.leader_id, endpoint->host, endpoint->port, std::nullopt, {}});
  return response;
}

// A fetch acknowledges that all records below the fetch offset are on the follower's disk (KIP-595).
void MetadataFetchHandler::record_progress(const FetchRequest& request) {
  const int32_t replica = replica_id_of(request);
  if (replica < 0) return;
  const auto& partition_request = request.topics[0].partitions[0];
  const Offset old_high_watermark = quorum_.high_watermark();
  quorum_.on_fetch({replica, partition_request.replica_directory_id}, Offset(partition_request.fetch_offset),
                   runtime::Shard::current().now_ms(), environment_.wall_clock_ms());
  if (quorum_.high_watermark() == old_high_watermark) return;
  on_progress_();
  wake();
}

task<FileResponse<FetchResponse>> MetadataFetchHandler::read(const FetchRequest& request,
                                                             const MetadataFetchContext& context,
                                                             bool is_first_attempt) {
  const auto& partition_request = request.topics[0].partitions[0];
  FetchResult fetched{.response = make_response(context)};
  auto& partition = fetched.response.responses[0].partitions[0];
  partition.log_start_offset = -1;
  partition.error_code =
      is_valid(request) ? check_epoch(partition_request.current_leader_epoch) : ErrorCode::invalid_request;
  if (partition.error_code != ErrorCode::none) co_return fetched;

  const raft::LeaderLog log = log_.leader_view();
  partition.log_start_offset = log.start.value();
  partition.high_watermark = quorum_.high_watermark().value();
  const Offset offset(partition_request.fetch_offset);
  const auto validation = raft::check_fetch_position(offset, LeaderEpoch(partition_request.last_fetched_epoch), log);
  if (validation.diverging) {
    partition.diverging_epoch.epoch = validation.diverging->epoch.value();
    partition.diverging_epoch.end_offset = validation.diverging->end_offset.value();
    co_return fetched;
  }
  if (validation.snapshot) {
    partition.snapshot_id.end_offset = validation.snapshot->end_offset.value();
    partition.snapshot_id.epoch = validation.snapshot->epoch.value();
    co_return fetched;
  }
  // Record the follower's progress only after the divergence check: a follower whose log has diverged must not count
  // toward the high watermark.
  if (is_first_attempt) record_progress(request);
  partition.high_watermark = quorum_.high_watermark().value();
  const auto read =
      co_await log_.read(offset, static_cast<uint32_t>(std::clamp(request.max_bytes, 0, max_fetch_size_bytes)));
  if (!read) {
    log_warning("cannot read the metadata log for a fetch from node {}: {}", replica_id_of(request),
                read.error().message);
    partition.error_code = ErrorCode::unknown_server_error;
    co_return fetched;
  }
  if (read->size_bytes == 0) co_return fetched;
  partition.records = Records::deferred(read->size_bytes);
  fetched.file = read->file;
  fetched.position = read->position;
  co_return fetched;
}

task<FileResponse<FetchResponse>> MetadataFetchHandler::fetch(FetchRequest request, MetadataFetchContext context) {
  FetchResult rejection;
  if (request.cluster_id && *request.cluster_id != cluster_id_)
    rejection.response.error_code = ErrorCode::inconsistent_cluster_id;
  else if (!targets_metadata_log(request, context.version))
    rejection.response.error_code = ErrorCode::invalid_request;
  if (rejection.response.error_code != ErrorCode::none) co_return rejection;

  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t deadline_us = shard.now_us() + int64_t{request.max_wait_ms} * 1000;
  const auto is_expired = [&] { return shard.now_us() >= deadline_us || *context.is_disconnected; };
  while (is_leader_elect(quorum_) && !is_expired()) (void)co_await changed_.wait_until(deadline_us);
  for (bool is_first_attempt = true;; is_first_attempt = false) {
    const uint64_t initial_wakeup_count = wakeup_count_;
    FetchResult fetched = co_await read(request, context, is_first_attempt);
    const auto& partition = fetched.response.responses[0].partitions[0];
    const bool has_stale_high_watermark = request.topics[0].partitions[0].high_watermark < partition.high_watermark;
    if (should_respond(fetched) || has_stale_high_watermark || is_expired()) co_return fetched;
    while (wakeup_count_ == initial_wakeup_count && !is_expired()) (void)co_await changed_.wait_until(deadline_us);
  }
}

// --- FetchSnapshot ---

task<FileResponse<FetchSnapshotResponse>> MetadataFetchHandler::fetch_snapshot(FetchSnapshotRequest request,
                                                                               MetadataFetchContext context) {
  FileResponse<FetchSnapshotResponse> fetched;
  FetchSnapshotResponse& response = fetched.response;
  if (request.cluster_id && *request.cluster_id != cluster_id_)
    response.error_code = ErrorCode::inconsistent_cluster_id;
  else if (request.topics.size() != 1 || request.topics[0].partitions.size() != 1)
    response.error_code = ErrorCode::invalid_request;
  if (response.error_code != ErrorCode::none) co_return fetched;

  const auto& partition_request = request.topics[0].partitions[0];
  auto& topic = response.topics.emplace_back();
  topic.name = request.topics[0].name;
  auto& partition = topic.partitions.emplace_back();
  partition.index = partition_request.partition;
  partition.current_leader.leader_id = quorum_.elections().leader();
  partition.current_leader.leader_epoch = quorum_.epoch().value();
  const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(partition.current_leader.leader_id, context.listener_name);
  if (context.version >= first_snapshot_version_with_endpoints && endpoint != nullptr)
    response.node_endpoints.push_back({partition.current_leader.leader_id, endpoint->host, endpoint->port, {}});

  const bool is_metadata_topic = topic.name == protocol::cluster_metadata_topic && partition_request.partition == 0;
  partition.error_code =
      is_metadata_topic ? check_epoch(partition_request.current_leader_epoch) : ErrorCode::unknown_topic_or_partition;
  if (partition.error_code != ErrorCode::none) co_return fetched;
  // The bootstrap snapshot (offset 0, epoch 0) is never served: its contents are at the start of the log.
  const raft::SnapshotId id{Offset(partition_request.snapshot_id.end_offset),
                            LeaderEpoch(partition_request.snapshot_id.epoch)};
  std::optional<SnapshotFile> snapshot;
  if (id != raft::SnapshotId{} && partition_request.position == 0) co_await log_.verify_snapshot(id);
  if (id != raft::SnapshotId{}) snapshot = co_await log_.open_snapshot(id);
  if (!snapshot) {
    partition.error_code = ErrorCode::snapshot_not_found;
    co_return fetched;
  }
  const auto size_bytes = static_cast<int64_t>(snapshot->size_bytes);
  if (partition_request.position < 0 || partition_request.position >= size_bytes) {
    partition.error_code = ErrorCode::position_out_of_range;
    co_return fetched;
  }
  partition.snapshot_id.end_offset = partition_request.snapshot_id.end_offset;
  partition.snapshot_id.epoch = partition_request.snapshot_id.epoch;
  partition.size = size_bytes;
  partition.position = partition_request.position;
  const int64_t max_bytes = std::clamp(request.max_bytes, 1, max_fetch_size_bytes);
  partition.unaligned_records =
      Records::deferred(static_cast<uint32_t>(std::min(max_bytes, size_bytes - partition_request.position)));
  fetched.file = snapshot->file;
  fetched.position = static_cast<uint64_t>(partition_request.position);
  co_return fetched;
}

}  // namespace moldau::quorum
