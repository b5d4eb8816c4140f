#include "quorum/metadata_replica.h"

#include <algorithm>

#include "base/log.h"

namespace moldau::quorum {

using client::BrokerConnection;
using runtime::task;
using Done = result<void, std::string>;

static constexpr int64_t warning_interval_us = 10'000'000;

static LeaderEpoch first_epoch(MetadataState& state) {
  const auto& saved = state.saved_quorum_state();
  return std::max(state.history().last_epoch(), LeaderEpoch(saved ? saved->leader_epoch : 0));
}

MetadataReplica::MetadataReplica(runtime::Environment& environment, MetadataState& state,
                                 MetadataReplicaOptions options)
    : state_(state),
      options_(std::move(options)),
      observer_(options_.observer, first_epoch(state)),
      connection_(environment, {.client_id = fmt::format("raft-client-{}", options_.observer.node_id),
                                .connect_timeout_ms = options_.fetch_timeout_ms,
                                .request_timeout_ms = options_.fetch_timeout_ms,
                                .security = options_.security}) {}

task<bool> MetadataReplica::caught_up(int64_t deadline_us) {
  while (!is_caught_up_ && !stopping_)
    if (!co_await advanced_.wait_until(deadline_us)) break;
  co_return is_caught_up_;
}

// --- fetching ---

task<void> MetadataReplica::fetch_until_stopped() {
  while (!stopping_) {
    if (options_.watch != nullptr) {
      const LeaderEpoch epoch = co_await options_.watch->wait_to_follow();
      observer_.enter(epoch, options_.watch->leader());
    }
    if (!observer_.leader())
      observer_.set_bootstrap(options_.watch != nullptr ? options_.watch->servers() : known_servers());
    const auto connection = co_await connection_.to(observer_.server());
    if (stopping_) break;
    if (!connection) {
      lose_leader();
      co_await retry_later(connection.error().message);
      continue;
    }
    if (const Done fetched = co_await fetch_once(**connection); !fetched) {
      if (stopping_) break;
      log_error("this node can no longer replicate the metadata log: {}", fetched.error());
      options_.fail(fetched.error());
      co_return;
    }
    if (options_.watch == nullptr) co_await note_epoch();
  }
}

// Includes the voters from the log, because the configured controllers may no longer exist.
std::vector<raft::Server> MetadataReplica::known_servers() const {
  return raft::with_voters(options_.observer.bootstrap, state_.history().quorum().voters, options_.observer.node_id,
                           options_.controller_listener);
}

void MetadataReplica::lose_leader() {
  if (options_.watch != nullptr && observer_.leader()) options_.watch->lose_leader(observer_.leader()->id);
  observer_.on_silence();
}

// A voter must persist an epoch before acting in it, or it could return to an older epoch after a crash.
task<bool> MetadataReplica::may_go_on() {
  if (options_.watch == nullptr) return runtime::ready(true);
  return options_.watch->learn(observer_.epoch(), observer_.leader() ? observer_.leader()->id : -1);
}

// Returns only fatal errors; all other failures are retried.
task<Done> MetadataReplica::fetch_once(BrokerConnection& connection) {
  const raft::LogEnd end{
      .offset = state_.history().end(), .epoch = state_.history().last_epoch(), .high_watermark = high_watermark_};
  const int64_t asked_us = runtime::Shard::current().now_us();
  const auto reply = co_await connection.call<protocol::FetchResponse>(observer_.fetch(end));
  if (!reply) {
    // The leader may have crashed, so report it without waiting for the fetch timeout. Still retry it once.
    if (reply.error().kind == client::Error::Kind::disconnected && !std::exchange(was_cut_off_, true)) {
      if (options_.watch != nullptr && observer_.leader()) options_.watch->lose_leader(observer_.leader()->id);
      co_return Done{};
    }
    observer_.on_silence();
    co_await retry_later(reply.error().message);
    co_return Done{};
  }
  was_cut_off_ = false;
  const std::optional<raft::Server> asked = observer_.leader();
  const raft::Observer::Step step = observer_.on_fetched(reply->message);
  const bool is_current = co_await may_go_on();
  if (const auto* retry = std::get_if<raft::Observer::Retry>(&step)) {
    // The presumed leader is no longer the leader. An observer has no election timer that would detect this.
    if (asked && !observer_.leader() && options_.watch != nullptr) options_.watch->lose_leader(asked->id);
    if (retry->is_urgent) co_return Done{};
    std::string why = fmt::format("{}: {}", connection.address(), retry->reason);
    connection_.drop();
    co_await retry_later(std::move(why));
    co_return Done{};
  }
  // Either side may be in the wrong cluster. Keep retrying, since the right controller may come back.
  if (std::holds_alternative<raft::Observer::WrongCluster>(step)) {
    observer_.on_silence();
    connection_.drop();
    co_await retry_later(
        fmt::format("INCONSISTENT_CLUSTER_ID: a controller belongs to a different cluster than this node, which is in "
                    "cluster {}. If the other nodes form a working cluster, this node has a volume from another "
                    "installation: stop it, and restart it with empty log directories",
                    options_.observer.cluster_id.value_or("")));
    co_return Done{};
  }
  if (!is_current) co_return Done{};
  if (const auto* download_step = std::get_if<raft::Observer::Download>(&step))
    co_return co_await download(connection, download_step->id);
  const runtime::Mutex::Held held = co_await state_.changing().lock();
  // The epoch may have changed while waiting for the lock.
  if (!co_await may_go_on()) co_return Done{};
  if (const auto* truncate = std::get_if<raft::Observer::Truncate>(&step)) {
    if (auto truncated = co_await state_.truncate(*truncate, observer_.epoch()); !truncated)
      co_return co_await handle(std::move(truncated.error()));
    if (options_.watch != nullptr) options_.watch->log_changed();
    co_return Done{};
  }
  co_return co_await append(std::get<raft::Observer::Append>(step), asked_us);
}

task<Done> MetadataReplica::append(raft::Observer::Append append, int64_t asked_us) {
  if (!append.records.empty()) {
    const bool is_voter = options_.watch != nullptr;
    if (auto appended = co_await state_.append(append.records, append.leader_epoch, is_voter); !appended)
      co_return co_await handle(std::move(appended.error()));
    if (is_voter) options_.watch->log_changed();
  }
  last_problem_.clear();
  logged_problem_.clear();
  // A new leader does not know its high watermark until it has committed a record of its own epoch.
  if (append.high_watermark >= Offset(0)) {
    high_watermark_ = std::max(high_watermark_, std::min(append.high_watermark, state_.history().end()));
    MOLDAU_CO_CHECK(state_.commit(high_watermark_));
  }
  const bool has_all = append.high_watermark >= Offset(0) && high_watermark_ >= append.high_watermark;
  if (options_.watch != nullptr) options_.watch->hear_leader(has_all);
  if (has_all) {
    is_caught_up_ = true;
    if (state_.feed().is_idle()) options_.on_current(asked_us);
    advanced_.notify_all();
  }
  co_return Done{};
}

task<Done> MetadataReplica::download(BrokerConnection& connection, raft::SnapshotId id) {
  Bytes snapshot;
  while (true) {
    const auto position = static_cast<int64_t>(snapshot.size());
    const auto reply =
        co_await connection.call<protocol::FetchSnapshotResponse>(observer_.fetch_snapshot(id, position));
    if (!reply) {
      observer_.on_silence();
      co_await retry_later(reply.error().message);
      co_return Done{};
    }
    const auto answer = observer_.on_snapshot_piece(reply->message, id, position);
    if (const auto* retry = std::get_if<raft::Observer::Retry>(&answer)) {
      if (!retry->is_urgent) co_await retry_later(retry->reason);
      co_return Done{};
    }
    if (options_.watch != nullptr) options_.watch->hear_leader(false);
    const auto& piece = std::get<raft::Observer::Piece>(answer);
    snapshot.insert(snapshot.end(), piece.bytes.begin(), piece.bytes.end());
    if (static_cast<int64_t>(snapshot.size()) >= piece.size_bytes) break;
  }
  log_info("downloaded the metadata snapshot at offset {}: {} bytes", id.end_offset, snapshot.size());
  const runtime::Mutex::Held held = co_await state_.changing().lock();
  if (!co_await may_go_on()) co_return Done{};
  if (auto started = co_await state_.start_from(id, std::move(snapshot), observer_.epoch()); !started)
    co_return co_await handle(std::move(started.error()));
  high_watermark_ = id.end_offset;
  if (options_.watch != nullptr) options_.watch->log_changed();
  co_return Done{};
}

// --- quorum state, retries and shutdown ---

// Apache Kafka must be able to start on this directory too, and it reads the epoch from quorum-state.
task<void> MetadataReplica::note_epoch() {
  if (observer_.epoch() == written_epoch_) co_return;
  written_epoch_ = observer_.epoch();
  raft::QuorumState state;
  state.leader_epoch = written_epoch_.value();
  state.leader_id = observer_.leader() ? observer_.leader()->id : -1;
  state.data_version = state_.history().quorum().kraft_version >= 1 ? int16_t{1} : int16_t{0};
  if (state.data_version == 0)
    for (const raft::Server& server : options_.observer.bootstrap)
      if (server.id >= 0) state.current_voters.push_back(server.id);
  if (const Done written = co_await state_.save_quorum_state(state); !written) log_warning("{}", written.error());
}

task<Done> MetadataReplica::handle(AppendFailure failure) {
  if (!failure.is_undone) co_return fail(std::move(failure.message));
  co_await retry_later(std::move(failure.message));
  co_return Done{};
}

task<void> MetadataReplica::retry_later(std::string why) {
  const runtime::Shard& shard = runtime::Shard::current();
  if (!stopping_ && why != logged_problem_ && shard.now_us() >= next_warning_us_) {
    logged_problem_ = why;
    log_warning("cannot fetch the metadata log; retrying: {}", why);
    next_warning_us_ = shard.now_us() + warning_interval_us;
  }
  last_problem_ = std::move(why);
  if (!stopping_) (void)co_await stop_asked_.wait_until(shard.now_us() + options_.retry_backoff_ms * 1000);
}

task<void> MetadataReplica::stop() {
  stopping_ = true;
  stop_asked_.notify_all();
  advanced_.notify_all();
  connection_.close();
  co_await background_.join();
  co_await connection_.join();
}

}  // namespace moldau::quorum
