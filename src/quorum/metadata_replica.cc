#include "quorum/metadata_replica.h"

#include <algorithm>

#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "protocol/topic_name.h"

namespace moldau::quorum {

using client::BrokerConnection;
using runtime::task;
using Status = result<void, std::string>;

static constexpr int64_t warning_interval_us = 10'000'000;

static LeaderEpoch initial_epoch(MetadataState& state) {
  const auto& saved = state.saved_quorum_state();
  return std::max(state.history().last_epoch(), LeaderEpoch(saved ? saved->leader_epoch : 0));
}

// Null unless the response comes from the leader.
static const auto* served_partition(const protocol::FetchResponse& response) {
  const bool has_partition = !response.responses.empty() && !response.responses[0].partitions.empty();
  const auto* partition = has_partition ? &response.responses[0].partitions.front() : nullptr;
  return partition != nullptr && partition->error_code == protocol::ErrorCode::none ? partition : nullptr;
}

MetadataReplica::MetadataReplica(runtime::Environment& environment, MetadataState& state,
                                 MetadataReplicaOptions options)
    : state_(state),
      options_(std::move(options)),
      observer_(options_.observer, initial_epoch(state)),
      connection_(environment, {.client_id = fmt::format("raft-client-{}", options_.observer.node_id),
                                .connect_timeout_ms = options_.fetch_timeout_ms,
                                .request_timeout_ms = options_.fetch_timeout_ms,
                                .security = options_.security}) {}

task<bool> MetadataReplica::wait_until_caught_up(int64_t deadline_us) {
  while (!has_caught_up_ && !background_.is_stopping())
    if (!co_await advanced_.wait_until(deadline_us)) break;
  co_return has_caught_up_;
}

// --- fetching ---

task<void> MetadataReplica::fetch_until_stopped() {
  while (!background_.is_stopping()) {
    if (options_.fetch_listener != nullptr) {
      const LeaderEpoch epoch = co_await options_.fetch_listener->wait_until_not_leader();
      observer_.observe_epoch(epoch, options_.fetch_listener->leader());
    }
    if (!observer_.leader())
      observer_.set_bootstrap_servers(options_.fetch_listener != nullptr ? options_.fetch_listener->servers()
                                                                         : known_servers());
    const auto connection = co_await connection_.connect_to(observer_.server());
    if (background_.is_stopping()) break;
    if (!connection) {
      on_leader_lost();
      co_await back_off(connection.error().message);
      continue;
    }
    if (const Status fetched = co_await fetch_once(*connection); !fetched) {
      if (background_.is_stopping()) break;
      log_error("this node can no longer replicate the metadata log: {}", fetched.error());
      options_.on_fatal_error(fetched.error());
      co_return;
    }
    if (options_.fetch_listener == nullptr) co_await persist_epoch();
  }
}

// A voter that has lost its disk and was formatted as a standalone controller leads a second quorum with the same
// cluster ID. Fetch cannot tell the two logs apart, because they reuse the same epochs and offsets.
task<Status> MetadataReplica::verify_quorum(std::shared_ptr<BrokerConnection> connection,
                                            const protocol::FetchResponse& fetched) {
  if (verified_connection_.lock() == connection) co_return Status{};
  if (state_.history().quorum().voters.empty()) co_return co_await verify_last_common_batch(connection, fetched);
  protocol::DescribeQuorumRequest request;
  request.topics = {
      {.topic_name = std::string(protocol::cluster_metadata_topic), .partitions = {{.partition_index = 0}}}};
  const auto response = co_await connection->call<protocol::DescribeQuorumResponse>(std::move(request));
  if (!response) co_return fail(response.error().message);
  const auto& topics = response->message.topics;
  // Without DESCRIBE on the cluster, the response has no partition, and the controller must be trusted.
  const auto* quorum = topics.empty() || topics[0].partitions.empty() ? nullptr : &topics[0].partitions.front();
  if (quorum != nullptr && quorum->error_code != protocol::ErrorCode::none) co_return Status{};  // not the leader
  if (quorum != nullptr && quorum->current_voters.size() == 1) {
    const auto& sole_voter = quorum->current_voters.front();
    const auto is_known = [&](Uuid directory_id) {
      return state_.history().may_be_voter({sole_voter.replica_id, directory_id}, Offset(0));
    };
    if (is_known({}) && !is_known(sole_voter.replica_directory_id))
      co_return fail(
          fmt::format("controller {} has a new directory ID and is the only voter of its quorum, so it seems to have "
                      "been formatted again. "
                      "Stop it, and restore its disk or let it rejoin the other controllers. If it does have the "
                      "cluster's metadata, "
                      "stop this node and move its __cluster_metadata-0 directory aside",
                      sole_voter.replica_id));
  }
  verified_connection_ = connection;
  co_return Status{};
}

// A static quorum has no directory IDs, so test log matching itself (Raft paper, section 5.3): the last batch that both
// logs claim to have must be identical.
task<Status> MetadataReplica::verify_last_common_batch(std::shared_ptr<BrokerConnection> connection,
                                                       const protocol::FetchResponse& fetched) {
  const auto* served = served_partition(fetched);
  if (served == nullptr) co_return Status{};
  const auto& diverging = served->diverging_epoch;
  const Offset common_end =
      diverging.epoch < 0
          ? state_.history().end()
          : state_.log().truncation_offset({LeaderEpoch(diverging.epoch), Offset(diverging.end_offset)});
  const Offset offset = common_end - 1;
  const auto local = co_await state_.log().read_header(offset);
  if (!local) co_return Status{};
  auto request =
      observer_.make_fetch_request({.offset = offset, .epoch = local->leader_epoch, .high_watermark = Offset(-1)});
  request.replica_id = request.replica_state.replica_id = -1;  // must not count as this node's progress
  request.max_wait_ms = 0;
  request.max_bytes = 1;
  request.topics[0].partitions[0].current_leader_epoch = served->current_leader.leader_epoch;
  const auto response = co_await connection->call<protocol::FetchResponse>(std::move(request));
  if (!response) co_return fail(response.error().message);
  const auto* probed = served_partition(response->message);
  if (probed == nullptr) co_return fail(std::string("the controller is no longer the quorum leader"));
  // Without a batch, the leader has asked for another truncation or offered a snapshot. The next fetch tries again.
  if (probed->records.bytes.size() < protocol::record_batch_header_bytes) co_return Status{};
  const protocol::RecordBatchHeader remote = protocol::read_header_any_magic(probed->records.bytes);
  if (remote.leader_epoch == local->leader_epoch && remote.crc != local->crc)
    co_return fail(
        fmt::format("the metadata log of controller {} differs from this node's at offset {} in epoch {}, so it seems "
                    "to have been formatted again or restored from a backup. Stop it, and restore its disk. If it does "
                    "have the cluster's metadata, stop this node and move its __cluster_metadata-0 directory aside",
                    served->current_leader.leader_id, offset, local->leader_epoch));
  verified_connection_ = connection;
  co_return Status{};
}

// Includes the voters from the log, because the configured controllers may no longer exist.
std::vector<raft::Server> MetadataReplica::known_servers() const {
  return raft::with_voters(options_.observer.bootstrap_servers, state_.history().quorum().voters,
                           options_.observer.node_id, options_.controller_listener);
}

void MetadataReplica::on_leader_lost() {
  if (options_.fetch_listener != nullptr && observer_.leader())
    options_.fetch_listener->on_leader_lost(observer_.leader()->id);
  observer_.on_request_failed();
}

// A voter must persist an epoch before acting in it, or it could return to an older epoch after a crash.
task<bool> MetadataReplica::confirm_epoch() {
  if (options_.fetch_listener == nullptr) return runtime::ready(true);
  return options_.fetch_listener->observe_epoch(observer_.epoch(), observer_.leader() ? observer_.leader()->id : -1);
}

// Returns only fatal errors; all other failures are retried.
task<Status> MetadataReplica::fetch_once(std::shared_ptr<BrokerConnection> connection) {
  const raft::LogEnd end{
      .offset = state_.history().end(), .epoch = state_.history().last_epoch(), .high_watermark = high_watermark_};
  const int64_t request_time_us = runtime::Shard::current().now_us();
  const auto response = co_await connection->call<protocol::FetchResponse>(observer_.make_fetch_request(end));
  if (!response) {
    // The leader may have crashed, so report it as lost without waiting for the fetch timeout. Retry the same node
    // once, in case only the connection failed.
    if (response.error().kind == client::Error::Kind::disconnected && !std::exchange(was_disconnected_, true)) {
      if (options_.fetch_listener != nullptr && observer_.leader())
        options_.fetch_listener->on_leader_lost(observer_.leader()->id);
      co_return Status{};
    }
    observer_.on_request_failed();
    co_await back_off(response.error().message);
    co_return Status{};
  }
  was_disconnected_ = false;
  // Verify after the fetch: before it, the controller may not have been elected yet.
  if (response->message.error_code == protocol::ErrorCode::none) {
    if (const Status verified = co_await verify_quorum(connection, response->message); !verified) {
      on_leader_lost();
      connection_.disconnect();
      co_await back_off(verified.error());
      co_return Status{};
    }
  }
  const std::optional<raft::Server> previous_leader = observer_.leader();
  const raft::Observer::Step step = observer_.on_fetch_response(response->message);
  const bool is_epoch_current = co_await confirm_epoch();
  if (const auto* retry = std::get_if<raft::Observer::Retry>(&step)) {
    // The presumed leader is no longer the leader. Report that explicitly, because a controller outside the voter set
    // has no election timer that would detect it.
    if (previous_leader && !observer_.leader() && options_.fetch_listener != nullptr)
      options_.fetch_listener->on_leader_lost(previous_leader->id);
    if (retry->is_immediate) co_return Status{};
    std::string reason = fmt::format("{}: {}", connection->address(), retry->reason);
    connection_.disconnect();
    co_await back_off(std::move(reason));
    co_return Status{};
  }
  // Either this node or the responding controller may be the misconfigured node, so the error is not fatal. Keep
  // retrying, since a controller of the right cluster may come back.
  if (std::holds_alternative<raft::Observer::WrongCluster>(step)) {
    observer_.on_request_failed();
    connection_.disconnect();
    co_await back_off(
        fmt::format("INCONSISTENT_CLUSTER_ID: a controller belongs to a different cluster than this node, which is in "
                    "cluster {}. If the other nodes form a working cluster, this node has a volume from another "
                    "installation, or was formatted with another cluster ID (CLUSTER_ID in a container): correct that, "
                    "and restart it with empty log directories",
                    options_.observer.cluster_id.value_or("")));
    co_return Status{};
  }
  if (!is_epoch_current) co_return Status{};
  if (const auto* download_step = std::get_if<raft::Observer::Download>(&step))
    co_return co_await download_snapshot(*connection, download_step->id);
  const runtime::Mutex::Guard guard = co_await state_.log_mutex().lock();
  // Check again: the epoch may have changed while this task waited for the lock, and a response from a deposed leader
  // must not modify the log.
  if (!co_await confirm_epoch()) co_return Status{};
  if (const auto* truncate = std::get_if<raft::Observer::Truncate>(&step)) {
    if (auto truncated = co_await state_.truncate(*truncate, observer_.epoch()); !truncated)
      co_return co_await handle_failure(std::move(truncated.error()));
    if (options_.fetch_listener != nullptr) options_.fetch_listener->on_log_changed();
    co_return Status{};
  }
  co_return co_await append(std::get<raft::Observer::Append>(step), request_time_us);
}

task<Status> MetadataReplica::append(raft::Observer::Append append, int64_t request_time_us) {
  if (!append.records.empty()) {
    const bool is_voter = options_.fetch_listener != nullptr;
    if (auto appended = co_await state_.append(append.records, append.leader_epoch, is_voter); !appended)
      co_return co_await handle_failure(std::move(appended.error()));
    if (is_voter) options_.fetch_listener->on_log_changed();
  }
  last_error_.clear();
  logged_error_.clear();
  // A new leader does not know its high watermark until it has committed a record of its own epoch.
  if (append.high_watermark >= Offset(0)) {
    high_watermark_ = std::max(high_watermark_, std::min(append.high_watermark, state_.history().end()));
    MOLDAU_CO_CHECK(state_.commit(high_watermark_));
  }
  const bool is_up_to_date = append.high_watermark >= Offset(0) && high_watermark_ >= append.high_watermark;
  if (options_.fetch_listener != nullptr) options_.fetch_listener->on_leader_response(is_up_to_date);
  if (is_up_to_date) {
    has_caught_up_ = true;
    if (!is_reporting_) background_.spawn(report_once_applied(request_time_us));
    advanced_.notify_all();
  }
  co_return Status{};
}

// The publisher may be busy after every response: Apache Kafka's controller commits a record twice a second.
task<void> MetadataReplica::report_once_applied(int64_t request_time_us) {
  is_reporting_ = true;
  co_await state_.publisher().wait_until_applied();
  is_reporting_ = false;
  options_.on_up_to_date(request_time_us);
}

task<Status> MetadataReplica::download_snapshot(BrokerConnection& connection, raft::SnapshotId id) {
  Bytes snapshot;
  while (true) {
    const auto position = static_cast<int64_t>(snapshot.size());
    const auto response =
        co_await connection.call<protocol::FetchSnapshotResponse>(observer_.make_fetch_snapshot_request(id, position));
    if (!response) {
      observer_.on_request_failed();
      co_await back_off(response.error().message);
      co_return Status{};
    }
    const auto outcome = observer_.on_snapshot_response(response->message, id, position);
    if (const auto* retry = std::get_if<raft::Observer::Retry>(&outcome)) {
      if (!retry->is_immediate) co_await back_off(retry->reason);
      co_return Status{};
    }
    if (options_.fetch_listener != nullptr) options_.fetch_listener->on_leader_response(false);
    const auto& chunk = std::get<raft::Observer::Chunk>(outcome);
    snapshot.insert(snapshot.end(), chunk.bytes.begin(), chunk.bytes.end());
    if (static_cast<int64_t>(snapshot.size()) >= chunk.size_bytes) break;
  }
  log_info("downloaded the metadata snapshot at offset {}: {} bytes", id.end_offset, snapshot.size());
  const runtime::Mutex::Guard guard = co_await state_.log_mutex().lock();
  if (!co_await confirm_epoch()) co_return Status{};
  if (auto installed = co_await state_.install_snapshot(id, std::move(snapshot), observer_.epoch()); !installed)
    co_return co_await handle_failure(std::move(installed.error()));
  high_watermark_ = id.end_offset;
  if (options_.fetch_listener != nullptr) options_.fetch_listener->on_log_changed();
  co_return Status{};
}

// --- quorum state, retries and shutdown ---

// Writes the epoch to quorum-state even on a broker-only node, because Apache Kafka reads the epoch from that file and
// must be able to start on this directory.
task<void> MetadataReplica::persist_epoch() {
  if (observer_.epoch() == persisted_epoch_) co_return;
  persisted_epoch_ = observer_.epoch();
  raft::QuorumState state;
  state.leader_epoch = persisted_epoch_.value();
  state.leader_id = observer_.leader() ? observer_.leader()->id : -1;
  state.data_version = state_.history().quorum().kraft_version >= 1 ? int16_t{1} : int16_t{0};
  if (state.data_version == 0)
    for (const raft::Server& server : options_.observer.bootstrap_servers)
      if (server.id >= 0) state.current_voters.push_back(server.id);
  if (const Status written = co_await state_.save_quorum_state(state); !written) log_warning("{}", written.error());
}

task<Status> MetadataReplica::handle_failure(AppendFailure failure) {
  if (!failure.is_retriable) co_return fail(std::move(failure.message));
  co_await back_off(std::move(failure.message));
  co_return Status{};
}

task<void> MetadataReplica::back_off(std::string reason) {
  const runtime::Shard& shard = runtime::Shard::current();
  if (!background_.is_stopping() && reason != logged_error_ && shard.now_us() >= next_warning_us_) {
    logged_error_ = reason;
    log_warning("cannot fetch the metadata log; retrying: {}", reason);
    next_warning_us_ = shard.now_us() + warning_interval_us;
  }
  last_error_ = std::move(reason);
  co_await background_.sleep_ms(options_.retry_backoff_ms);
}

task<void> MetadataReplica::stop() {
  background_.request_stop();
  advanced_.notify_all();
  connection_.close();
  co_await background_.join();
  co_await connection_.join();
}

}  // namespace moldau::quorum
