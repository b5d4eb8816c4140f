#include "replicas/replica_fetcher.h"

#include <algorithm>
#include <map>

#include "base/log.h"
#include "base/mutant.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/topic_name.h"
#include "replicas/other_replica.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using replication::Step;
using runtime::Shard;
using runtime::task;
using storage::log_result;

namespace {

// Short, because a leader that was down when this began may be back: its producers wait for the followers.
constexpr int64_t leader_connect_timeout_ms = 2000;
constexpr int64_t throttle_pause_ms = 100;

replication::LogView view_of(const storage::Log& log) {
  return {.start = log.log_start_offset(),
          .end = log.log_end_offset(),
          .high_watermark = log.high_watermark(),
          .epochs = log.leader_epochs()};
}

bool is_session_error(ErrorCode error) {
  return error == ErrorCode::fetch_session_id_not_found || error == ErrorCode::invalid_fetch_session_epoch ||
         error == ErrorCode::fetch_session_topic_id_error;
}

// The entry of a topic in a request, made if missing.
template <class Topics>
auto& entry_of(Topics& topics, std::map<Uuid, size_t>& places, const Uuid& topic_id) {
  const auto [place, is_new] = places.emplace(topic_id, topics.size());
  if (is_new) topics.emplace_back().topic_id = topic_id;
  return topics[place->second];
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(ReplicaShard& shard, int32_t leader, bool is_durable)
    : shard_(shard),
      leader_(leader),
      is_durable_(is_durable),
      bytes_in_(shard.metrics.shared_counter("moldau_replica_received_bytes_total",
                                             "Bytes copied from the leaders of partitions.", {})) {
  background_.spawn(run());
}

// --- which partitions ---

void ReplicaFetcher::add(Partition& partition) {
  const PartitionKey key{partition.topic_id(), partition.index()};
  remove(key);
  copies_.emplace(key, Copy{.partition = partition.shared_from_this(),
                            .replica = replication::FollowerReplica(
                                {.max_backoff_ms = shard_.replicas.config.replication.fetch_backoff_ms},
                                LeaderEpoch(partition.leader_epoch()))});
  changed_.notify_all();
}

void ReplicaFetcher::remove(const PartitionKey& key) {
  const auto found = copies_.find(key);
  if (found == copies_.end()) return;
  if (found->second.in_session) forgotten_.emplace(key, true);
  copies_.erase(found);
  wrong_peer_ = {};  // its rejections were right if it has another leader now
}

ReplicaFetcher::Copy* ReplicaFetcher::find(const PartitionKey& key, LeaderEpoch epoch) {
  const auto found = copies_.find(key);
  return found == copies_.end() || found->second.replica.leader_epoch() != epoch ? nullptr : &found->second;
}

void ReplicaFetcher::pause(const PartitionKey& key, LeaderEpoch epoch, ErrorCode reason) {
  if (Copy* copy = find(key, epoch))
    copy->paused_until_ms = copy->replica.back_off(reason, Shard::current().now_ms()).until_ms;
}

task<void> ReplicaFetcher::settle() { const runtime::Mutex::Held held = co_await working_.lock(); }

task<void> ReplicaFetcher::stop() {
  stopping_ = true;
  changed_.notify_all();
  if (connection_ != nullptr) connection_->close();
  co_await background_.join();
}

// --- the loop ---

task<void> ReplicaFetcher::run() {
  while (!stopping_) {
    co_await enter_all();
    if (!co_await connect()) continue;
    const FetchRequest request = next_request();
    const bool has_partitions =
        std::ranges::any_of(copies_, [](const auto& one) { return one.second.in_session.has_value(); });
    if (!has_partitions && request.forgotten_topics_data.empty()) {
      unanswered_.reset();
      int64_t until_ms = INT64_MAX;
      for (const auto& [key, copy] : copies_)
        if (!copy.awaits_metadata) until_ms = std::min(until_ms, copy.paused_until_ms);
      co_await wait_for_work(until_ms);
      continue;
    }
    expect_response();
    auto reply = co_await connection_->call<FetchResponse>(request, request.max_wait_ms);
    if (stopping_) break;
    if (reply) {
      unanswered_.reset();
      co_await take(std::move(*reply));
    } else {
      disconnect(reply.error());
      co_await wait_for_work(Shard::current().now_ms() + shard_.replicas.config.replication.fetch_backoff_ms / 4);
    }
  }
}

task<void> ReplicaFetcher::wait_for_work(int64_t until_ms) {
  if (stopping_) co_return;
  const int64_t until_us = until_ms > INT64_MAX / 1000 ? INT64_MAX : until_ms * 1000;
  (void)co_await changed_.wait_until(until_us);
}

// A deposed leader's last write may still be in progress. The copy begins behind it.
task<void> ReplicaFetcher::enter_all() {
  std::vector<std::pair<PartitionKey, LeaderEpoch>> waiting;
  for (const auto& [key, copy] : copies_)
    if (!copy.is_entered) waiting.emplace_back(key, copy.replica.leader_epoch());
  for (const auto& [key, epoch] : waiting) {
    const runtime::Mutex::Held working = co_await working_.lock();
    const Copy* copy = find(key, epoch);
    if (copy == nullptr) continue;
    const std::shared_ptr<storage::Log> log = copy->partition->shared_log();
    {
      const runtime::Mutex::Held last_write = co_await log->hold_changes();
    }
    if (Copy* entered = find(key, epoch)) entered->is_entered = true;
  }
}

// --- the connection ---

bool ReplicaFetcher::awaits_response() const {
  const metadata::Broker* broker = shard_.image->find_broker(leader_);
  return unanswered_ && broker != nullptr && broker->epoch == unanswered_->broker_epoch;
}

void ReplicaFetcher::expect_response() {
  const metadata::Broker* broker = shard_.image->find_broker(leader_);
  if (broker != nullptr && !awaits_response()) unanswered_ = {Shard::current().now_ms(), broker->epoch};
}

int64_t ReplicaFetcher::unanswered_ms() const {
  return awaits_response() ? Shard::current().now_ms() - unanswered_->since_ms : 0;
}

task<bool> ReplicaFetcher::connect() {
  if (connection_ != nullptr && connection_->is_open()) co_return true;
  // A broker that was fenced for being unreachable leads nothing. Only further attempts tell when it may return.
  if (copies_.empty() && (!awaits_response() || MOLDAU_MUTANT("fenced-leader-not-probed"))) {
    unanswered_.reset();
    co_await wait_for_work(INT64_MAX);
    co_return false;
  }
  expect_response();
  const metadata::NodeConfig& config = shard_.replicas.config;
  const metadata::Broker* broker = shard_.image->find_broker(leader_);
  const metadata::Endpoint* endpoint =
      broker == nullptr ? nullptr : broker->find_endpoint(config.network.inter_broker_listener_name);
  client::client_result<std::shared_ptr<client::BrokerConnection>> opened = fail(client::Error{
      .message = fmt::format("node {} has no listener {}", leader_, config.network.inter_broker_listener_name)});
  if (endpoint != nullptr)
    opened = co_await client::BrokerConnection::open(
        shard_.replicas.environment, background_, {endpoint->host, endpoint->port},
        {.client_id = fmt::format("broker-{}-fetcher-{}", config.node_id, shard_.shard.index()),
         .connect_timeout_ms = leader_connect_timeout_ms,
         .request_timeout_ms = config.replication.socket_timeout_ms,
         .security = shard_.replicas.to_brokers});
  if (!opened) {
    disconnect(opened.error());
    co_await wait_for_work(Shard::current().now_ms() + config.replication.fetch_backoff_ms / 4);
    co_return false;
  }
  connection_ = *opened;
  wrong_peer_ = {};
  last_problem_.clear();
  if (stopping_) connection_->close();
  co_return !stopping_;
}

// Another connection may lead to another session cache, so the session ends with its connection.
void ReplicaFetcher::disconnect(const client::Error& error) {
  if (connection_ != nullptr) std::exchange(connection_, nullptr)->close();
  session_id_ = 0;
  forgotten_.clear();
  for (auto& [key, copy] : copies_) {
    copy.in_session.reset();
    copy.partition->note_stall(error.message, Shard::current().now_ms());
  }
  if (std::exchange(last_problem_, error.message) != error.message && !stopping_ && !copies_.empty())
    log_warning("cannot copy {} partitions from node {}; trying again: {}", copies_.size(), leader_, error.message);
}

// --- requests ---

// A session's request names only what has changed. A partition that is paused leaves the session; otherwise the leader
// would send the same records again and again.
FetchRequest ReplicaFetcher::next_request() {
  const metadata::ReplicationConfig& config = shard_.replicas.config.replication;
  FetchRequest request;
  request.replica_id = shard_.replicas.config.node_id.value();
  request.replica_state.replica_id = request.replica_id;
  request.replica_state.replica_epoch = shard_.replicas.broker_epoch;
  request.max_wait_ms = config.fetch_wait_max_ms;
  request.min_bytes = config.fetch_min_bytes;
  request.max_bytes = config.fetch_response_max_bytes;
  request.session_id = session_id_;
  request.session_epoch = session_id_ == 0 ? 0 : session_epoch_;
  std::map<Uuid, size_t> topics;
  ReplicationThrottle& throttle = shard_.replicas.follower_throttle;
  for (auto& [key, copy] : copies_) {
    if (copy.partition->is_throttled_as_follower() && !copy.is_caught_up &&
        throttle.is_exceeded(Shard::current().now_us()))
      copy.paused_until_ms = std::max(copy.paused_until_ms, Shard::current().now_ms() + throttle_pause_ms);
    if (copy.partition->log().damage().needs_truncation())  // which the ShardRepairer does
      copy.paused_until_ms = Shard::current().now_ms() + throttle_pause_ms;
    if (!copy.is_entered || copy.awaits_metadata || copy.paused_until_ms > Shard::current().now_ms()) {
      if (copy.in_session) forgotten_.emplace(key, true);
      copy.in_session.reset();
      continue;
    }
    const replication::FetchPosition position = copy.replica.next_fetch(view_of(copy.partition->log()));
    forgotten_.erase(key);
    if (session_id_ != 0 && copy.in_session == position) continue;
    copy.in_session = position;
    auto& asked = entry_of(request.topics, topics, key.topic_id).partitions.emplace_back();
    asked.partition = key.partition;
    asked.current_leader_epoch = position.leader_epoch.value();
    asked.fetch_offset = position.offset.value();
    asked.last_fetched_epoch = position.last_fetched_epoch.value();
    asked.log_start_offset = position.log_start.value();
    asked.partition_max_bytes = config.fetch_max_bytes;
  }
  std::map<Uuid, size_t> forgotten_topics;
  for (const auto& [key, is_known] : std::exchange(forgotten_, {}))
    if (session_id_ != 0)
      entry_of(request.forgotten_topics_data, forgotten_topics, key.topic_id).partitions.push_back(key.partition);
  return request;
}

// --- answers ---

task<void> ReplicaFetcher::take(client::Reply<FetchResponse> reply) {
  const FetchResponse& response = reply.message;
  if (response.error_code != ErrorCode::none) {
    disconnect({.message = std::string(protocol::error_message(response.error_code))});
    if (!is_session_error(response.error_code))
      co_await wait_for_work(Shard::current().now_ms() + shard_.replicas.config.replication.fetch_backoff_ms);
    co_return;
  }
  const bool goes_on = response.session_id == session_id_ && session_epoch_ < INT32_MAX;
  session_epoch_ = goes_on ? session_epoch_ + 1 : 1;
  session_id_ = response.session_id;
  std::vector<std::shared_ptr<Partition>> appended;
  for (const auto& topic : response.responses) {
    for (const auto& answer : topic.partitions) {
      const PartitionKey key{topic.topic_id, answer.partition_index};
      if (const auto found = copies_.find(key); found != copies_.end() && answer.records.size() > 0)
        appended.push_back(found->second.partition);
      wrong_peer_.note(answer.error_code, Shard::current().now_ms());
      co_await take_partition(key, answer);
    }
  }
  if (wrong_peer_.should_reconnect())
    disconnect({.message = "the node at its address keeps responding that it is not the leader"});
  if (!is_durable_ || MOLDAU_MUTANT("follower-confirms-unflushed")) co_return;
  runtime::Scope commits;  // one round of flushes serves all
  for (const auto& partition : appended) commits.spawn(partition->make_durable());
  co_await commits.join();
}

task<void> ReplicaFetcher::take_partition(PartitionKey key, const FetchResponse::PartitionData& answer) {
  const runtime::Mutex::Held working = co_await working_.lock();
  auto found = copies_.find(key);
  if (found == copies_.end()) co_return;
  const std::shared_ptr<Partition> partition = found->second.partition;
  const runtime::Mutex::Held same_log = co_await partition->hold_appends();  // a move does not swap it meanwhile
  found = copies_.find(key);
  if (found == copies_.end() || found->second.partition != partition || !found->second.in_session) co_return;
  Copy& copy = found->second;
  const ByteView records = answer.records.bytes;
  if (copy.partition->log().damage().needs_truncation()) co_return;
  replication::FetchAnswer fetched{.asked = *copy.in_session,
                                   .error = answer.error_code,
                                   .high_watermark = Offset(answer.high_watermark),
                                   .log_start = Offset(answer.log_start_offset)};
  if (answer.diverging_epoch.epoch >= 0)
    fetched.diverging_epoch =
        EpochEnd{LeaderEpoch(answer.diverging_epoch.epoch), Offset(answer.diverging_epoch.end_offset)};
  if (records.size() >= sizeof(int64_t)) fetched.first_batch = Offset(load_be<int64_t>(records.data()));
  const LeaderEpoch epoch = copy.replica.leader_epoch();
  const Step step = copy.replica.on_answer(fetched, view_of(partition->log()), Shard::current().now_ms());
  if (partition->is_throttled_as_follower())
    shard_.replicas.follower_throttle.record(records.size(), Shard::current().now_us());
  if (std::holds_alternative<replication::Append>(step) && has_missed_compaction(copy, records)) {
    co_return partition->log().note_damage(
        {.from = Offset(0)},
        "the leader has compacted records that this replica lacks, and may have removed tombstones or transaction "
        "markers among them (delete.retention.ms)");
  }
  co_await do_step(key, partition, epoch, step, records);
  if (Copy* same = find(key, epoch))
    same->is_caught_up =
        answer.error_code == ErrorCode::none && partition->log().log_end_offset() >= fetched.high_watermark;
  if (std::holds_alternative<replication::Append>(step)) co_await note_caught_up(key, partition, epoch);
}

// A tombstone or a marker that this log lacks was written after it last was caught up, and stays for
// delete.retention.ms.
bool ReplicaFetcher::has_missed_compaction(Copy& copy, ByteView records) const {
  storage::Log& log = copy.partition->log();
  if (!log.config().is_compacted || MOLDAU_MUTANT("missed-tombstones-ignored")) return false;
  if (log.log_start_offset() == log.log_end_offset()) {
    log.note_caught_up();
    copy.is_from_start = true;
  }
  // A log that takes longer than that to replicate from its start must get to the end all the same.
  return !log.was_recently_caught_up() && !copy.is_from_start && has_gaps(records, log.log_end_offset());
}

task<void> ReplicaFetcher::note_caught_up(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch) {
  Copy* copy = find(key, epoch);
  if (copy == nullptr || !copy->is_caught_up) co_return;
  copy->is_from_start = false;
  partition->log().note_caught_up();
  if (!partition->log().damage().is_incomplete) co_return;
  // The high watermark of a new leader may be out of date. Its log holds all that is committed.
  if (!copy->complete_at) {
    const std::optional<Offset> end = co_await leader_offset(*partition, storage::latest_timestamp);
    if (copy = find(key, epoch); copy == nullptr) co_return;
    copy->complete_at = end;
    if (!end) co_return pause(key, epoch, ErrorCode::offset_not_available);
  }
  if (partition->log().log_end_offset() < *copy->complete_at) co_return;
  copy->complete_at.reset();
  partition->log().note_complete();
  log_info("{}-{}: has caught up with node {} after damage", partition->topic(), partition->index(), leader_);
}

task<void> ReplicaFetcher::do_step(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch, Step step,
                                   ByteView records) {
  log_result<> done;
  if (const auto* append_step = std::get_if<replication::Append>(&step)) {
    done = co_await append(*partition, epoch, *append_step, records);
  } else if (const auto* truncate_step = std::get_if<replication::Truncate>(&step)) {
    done = co_await truncate(*partition, epoch, *truncate_step);
  } else if (const auto* anew = std::get_if<replication::StartAnew>(&step)) {
    log_warning("{}-{}: the log of the leader, node {}, starts at offset {}; truncating fully and fetching from there",
                partition->topic(), partition->index(), leader_, anew->at);
    const runtime::Mutex::Held truncating = co_await partition->begin_truncation();
    done = co_await partition->shared_log()->truncate_fully_and_start_at(anew->at, epoch);
  } else if (std::holds_alternative<replication::AskForOffsets>(step)) {
    co_await ask_for_offsets(key, partition, epoch);
  } else if (const auto* pause_step = std::get_if<replication::BackOff>(&step)) {
    if (Copy* copy = find(key, epoch)) copy->paused_until_ms = pause_step->until_ms;
    partition->note_stall(fmt::format("it responds \"{}\" for offset {}", protocol::error_message(pause_step->reason),
                                      partition->log().log_end_offset()),
                          Shard::current().now_ms());
    if (pause_step->reason == ErrorCode::offset_moved_to_tiered_storage)
      log_error("cannot copy {}-{}: its leader has moved records to tiered storage, which is not supported",
                partition->topic(), partition->index());
  } else if (std::holds_alternative<replication::AwaitMetadata>(step)) {
    if (Copy* copy = find(key, epoch)) copy->awaits_metadata = true;
  }
  // The log refuses a leader that was replaced meanwhile; then there is another copy, or none.
  if (done && std::holds_alternative<replication::Append>(step)) partition->end_stall();
  if (done || done.error().code == ErrorCode::not_leader_or_follower) co_return;
  partition->note_stall(done.error().message, Shard::current().now_ms());
  Copy* copy = find(key, epoch);
  const bool is_known = !partition->log().health()->has_room();  // a full directory is reported once, not per partition
  if (copy != nullptr && !is_known && std::exchange(copy->last_problem, done.error().message) != done.error().message)
    log_error("cannot copy {}-{} from node {}; trying again: {}", partition->topic(), partition->index(), leader_,
              done.error().message);
  pause(key, epoch, done.error().code);
}

task<log_result<>> ReplicaFetcher::append(Partition& partition, LeaderEpoch epoch, const replication::Append& step,
                                          ByteView records) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  MOLDAU_ASSERT_MSG(!log->damage().needs_truncation(), "a damaged log confirms nothing to its leader");
  if (step.start_anew_at) {
    const runtime::Mutex::Held truncating = co_await partition.begin_truncation();
    MOLDAU_CO_CHECK(co_await log->truncate_fully_and_start_at(*step.start_anew_at, epoch));
  }
  if (!records.empty()) {
    // The last room is for the node itself: its metadata, and the state of groups and transactions.
    if (!protocol::is_internal_topic(partition.topic()) &&
        !log->health()->take_room(static_cast<int64_t>(records.size())))
      co_return fail(log->health()->full_error());
    MOLDAU_CO_TRY(const storage::AppendInfo info, co_await log->append_as_follower(records, epoch));
    bytes_in_->add(info.size_bytes);
  }
  partition.followed(step.high_watermark(view_of(*log)));
  const Offset start = std::min(step.leader_log_start, log->high_watermark());
  if (start > log->log_start_offset()) MOLDAU_CO_CHECK(co_await log->delete_records_before(start));
  co_return log_result<>{};
}

// Whether the record was committed and no unclean election has given it up since. Without eligible leader replicas, a
// broker that has lost records may be elected without a word.
bool ReplicaFetcher::is_known_committed(const Partition& partition, Offset offset) const {
  const storage::Log& log = *partition.shared_log();
  const metadata::Topic* topic = shard_.image->find_topic(partition.topic_id());
  const metadata::Partition* described = topic == nullptr ? nullptr : topic->find(partition.index());
  if (described == nullptr || offset >= log.high_watermark() || log.high_watermark() == log.log_start_offset() ||
      shard_.image->feature_level(metadata::eligible_leader_replicas_feature) < 1)
    return false;
  const LeaderEpoch written_in = log.leader_epochs().epoch_of(log.high_watermark() - 1).value_or(no_leader_epoch);
  return described->is_eligible(shard_.replicas.config.node_id.value()) ||
         written_in.value() >= described->clean_since.leader_epoch;
}

task<log_result<>> ReplicaFetcher::truncate(Partition& partition, LeaderEpoch epoch,
                                            const replication::Truncate& step) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  const int64_t lost = log->log_end_offset() - step.to;
  if (is_known_committed(partition, step.to) && !MOLDAU_MUTANT("committed-records-truncated")) {
    const bool may_lead = shard_.image->find_topic(partition.topic_id())
                              ->find(partition.index())
                              ->is_eligible(shard_.replicas.config.node_id.value());
    const std::string advice =
        may_lead ? fmt::format("Stop node {}, so that a replica with these records is elected", leader_)
                 : "This replica cannot be elected: save its records with moldau log dump, and produce them again";
    co_return fail(
        storage::Error(ErrorCode::invalid_record,
                       fmt::format("the leader lacks committed offsets {} to {}, although no election was unclean; "
                                   "refusing to truncate. {}. To give them up, stop this node and remove {}",
                                   step.to, log->high_watermark() - 1, advice, log->directory())));
  }
  MOLDAU_ASSERT_MSG((step.to < log->high_watermark()) == (step.committed_lost > 0),
                    "no committed record goes unreported");
  if (step.committed_lost > 0)
    log_error(
        "{}-{}: offsets {} to {} are lost, among them {} records that were committed: an unclean election has made "
        "node "
        "{} the leader without them",
        partition.topic(), partition.index(), step.to, log->log_end_offset() - 1, step.committed_lost, leader_);
  else if (lost > 0)
    log_warning(
        "{}-{}: removing offsets {} to {}, which the new leader, node {}, does not have. Unless its election was "
        "unclean, no producer with acks=all has had them acknowledged",
        partition.topic(), partition.index(), step.to, log->log_end_offset() - 1, leader_);
  if (lost > 0)
    shard_.metrics
        .shared_counter("moldau_truncated_records_total",
                        "Records that a new leader did not have, and that were removed.",
                        {{"topic", partition.topic()}})
        ->add(static_cast<uint64_t>(lost));
  const runtime::Mutex::Held truncating = co_await partition.begin_truncation();
  const auto truncated = co_await log->truncate_to(step.to, epoch);
  if (!truncated) co_return fail(truncated.error());
  co_return log_result<>{};
}

// --- when the logs do not overlap ---

task<std::optional<Offset>> ReplicaFetcher::leader_offset(const Partition& partition, int64_t timestamp) {
  protocol::ListOffsetsRequest request;
  request.replica_id = shard_.replicas.config.node_id.value();
  auto& topic = request.topics.emplace_back();
  topic.name = partition.topic();
  auto& asked = topic.partitions.emplace_back();
  asked.partition_index = partition.index();
  asked.current_leader_epoch = partition.leader_epoch();
  asked.timestamp = timestamp;
  const auto reply = co_await connection_->call<protocol::ListOffsetsResponse>(std::move(request));
  if (!reply || reply->message.topics.empty() || reply->message.topics.front().partitions.empty())
    co_return std::nullopt;
  const auto& answer = reply->message.topics.front().partitions.front();
  if (answer.error_code != ErrorCode::none || answer.offset < 0) co_return std::nullopt;
  co_return Offset(answer.offset);
}

task<void> ReplicaFetcher::ask_for_offsets(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch) {
  const auto start = co_await leader_offset(*partition, storage::earliest_timestamp);
  const auto end = start ? co_await leader_offset(*partition, storage::latest_timestamp) : std::nullopt;
  Copy* copy = find(key, epoch);
  if (copy == nullptr) co_return;
  if (!end) co_return pause(key, epoch, ErrorCode::offset_out_of_range);
  const Step step = copy->replica.on_leader_offsets(*start, *end, view_of(partition->log()), Shard::current().now_ms());
  co_await do_step(key, std::move(partition), epoch, step, {});
}

}  // namespace moldau::replicas
