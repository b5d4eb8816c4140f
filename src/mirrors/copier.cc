#include "mirrors/copier.h"

#include <algorithm>

#include "base/backoff_policy.h"
#include "base/log.h"
#include "client/offsets.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"
#include "replicas/sleep.h"

namespace moldau::mirrors {

using metadata::MirrorState;
using protocol::ErrorCode;
using replicas::Partition;
using replicas::PartitionKey;

struct Copier::Probe {
  PartitionKey key;
  uint64_t generation = 0;
  client::TopicPartition name;
  bool is_fetching = false;  // it has a link, so only its end offset at the source is of interest
  bool is_done = false;
  // Here:
  Offset end;
  LeaderEpoch last_epoch;
  // At the source:
  Uuid topic_id;
  int32_t leader = -1;
  LeaderEpoch leader_epoch;
  Offset source_start;
  Offset source_end;
  std::optional<EpochEnd> epoch_end;  // of `last_epoch`; null if the source cannot tell
};

namespace {

constexpr size_t max_probes = 5'000;    // in one request
constexpr int64_t round_delay_ms = 20;  // lets the partitions of one event share a round
constexpr BackoffPolicy waiting_backoff{50, 2'000};
constexpr int64_t failed_interval_ms = 10'000;
constexpr int64_t missing_patience_ms = 30'000;  // a broker that is starting may know no topics
constexpr int64_t quiet_ms = 5'000;              // a shorter wait, as for an election, is not logged

bool is_copying(const Partition& partition) { return partition.mirror()->state == MirrorState::mirroring; }

// Where the records of this cluster begin in a stopped partition; no_offset if that would take waking it.
Offset mirrored_end_of(const Partition& partition) {
  const LeaderEpoch first_own = partition.mirror()->epoch;
  if (partition.last_record_epoch() < first_own) return partition.log_end_offset();
  if (partition.is_asleep())
    return partition.summary().last_epoch.epoch == first_own ? partition.summary().last_epoch.start_offset : no_offset;
  return partition.shared_log()->end_offset_for_epoch(LeaderEpoch(first_own.value() - 1))->end_offset;
}

// Once the leader has copied other records in the same leader epochs, it could no longer tell that a follower has
// missed the truncation.
bool awaits_followers_after_recovery(const metadata::MetadataImage& image, const Partition& partition) {
  const std::optional<metadata::MirrorTruncation>& truncation = partition.mirror()->truncation;
  const metadata::Topic* topic = image.find_topic(partition.topic_id());
  return truncation && topic != nullptr && partition.log_end_offset().value() <= truncation->offset &&
         !metadata::is_complete(*truncation, *topic);
}

struct EpochQuery {
  client::TopicPartition name;
  LeaderEpoch current_epoch;
  LeaderEpoch epoch;
  client_result<std::optional<EpochEnd>> end =
      fail(client::Error{.message = "the source did not say where an epoch ends"});
};

// `current_epoch` makes sure that the response is true for as long as fetches in that epoch succeed (KIP-320).
task<void> query_epoch_ends(client::Cluster& cluster, int32_t leader, std::span<EpochQuery> queries) {
  protocol::OffsetForLeaderEpochRequest request{.replica_id = -1};
  std::map<client::TopicPartition, EpochQuery*> by_name;
  for (EpochQuery& query : queries) {
    if (request.topics.empty() || request.topics.back().topic != query.name.topic)
      request.topics.push_back({query.name.topic});
    request.topics.back().partitions.push_back(
        {query.name.partition, query.current_epoch.value(), query.epoch.value()});
    by_name[query.name] = &query;
  }
  const auto broker = co_await cluster.broker(leader);
  client_result<client::DecodedResponse<protocol::OffsetForLeaderEpochResponse>> response;
  if (broker) response = co_await (*broker)->call<protocol::OffsetForLeaderEpochResponse>(std::move(request));
  if (!broker || !response) {
    for (EpochQuery& query : queries) query.end = fail(client::Error(broker ? response.error() : broker.error()));
    co_return;
  }
  for (const auto& topic : response->message.topics)
    for (const auto& found : topic.partitions) {
      const auto query = by_name.find({topic.topic, found.partition});
      if (query == by_name.end()) continue;
      if (found.error_code != ErrorCode::none)
        query->second->end = fail(client::server_error(found.error_code, "OffsetForLeaderEpoch at the source"));
      else if (found.leader_epoch < 0 || found.end_offset < 0 || found.leader_epoch > query->second->epoch.value())
        query->second->end = std::nullopt;
      else
        query->second->end = EpochEnd{LeaderEpoch(found.leader_epoch), Offset(found.end_offset)};
    }
}

}  // namespace

Copier::Copier(replicas::ReplicaShard& shard) : shard_(shard), source_(shard.replicas.environment) {
  background_.spawn(run());
}

void Copier::set_mirror(MirrorPtr mirror) {
  if (std::exchange(mirror_, std::move(mirror)) != mirror_) rounds_.request();
}

void Copier::add(Partition& partition) {
  const auto [entry, is_new] = copies_.try_emplace(partition.key(), Copy{.key = partition.key()});
  Copy& copy = entry->second;
  detach(copy, 0);
  copy.leader_epoch = LeaderEpoch(partition.leader_epoch());
  copy.generation = ++generation_;
  if (is_new) copy.led_since_ms = shard_.shard.now_ms();
  if (is_new || !is_copying(partition)) report(copy, "");
  if (is_copying(partition) && copy.reason.empty()) report(copy, "it has not reached the source yet");
  if (!partition.is_mirrored()) copy.mirrored_end = mirrored_end_of(partition);
}

void Copier::remove(const PartitionKey& key) {
  const auto found = copies_.find(key);
  if (found == copies_.end()) return;
  if (found->second.link != nullptr) found->second.link->remove(found->second);
  detached_.erase(key);
  copies_.erase(found);
}

task<void> Copier::drain() {
  for (const auto links = links_; const auto& [id, link] : links) co_await link->drain();
}

task<bool> Copier::survey(int64_t deadline_us) {
  wants_survey_ = true;
  return rounds_.request_and_wait(deadline_us);
}

task<void> Copier::stop() {
  while (!copies_.empty()) remove(PartitionKey(copies_.begin()->first));
  rounds_.stop();
  source_.cancel();
  return background_.stop();
}

// --- states ---

void Copier::report(Copy& copy, std::string reason) {
  const int64_t now_ms = shard_.shard.now_ms();
  if (copy.reason.empty()) copy.trouble_since_ms = now_ms;
  if (reason.empty() && copy.reason.empty()) return;
  const Partition* partition = shard_.find(copy.key.topic_id, copy.key.partition);
  if (reason.empty()) {
    if (copy.is_failed) log_info("{}-{} is no longer FAILED", partition->topic(), partition->index());
    copy.is_failed = false;
    copy.failures = 0;
    copy.recovery_offset = no_offset;
  } else if (copy.is_failed) {
    return;  // a passing error must not hide that
  } else if (now_ms - copy.trouble_since_ms >= quiet_ms) {
    std::erase_if(logged_ms_, [now_ms](const auto& entry) { return now_ms - entry.second > 60'000; });
    if (logged_ms_.size() < 20 && logged_ms_.try_emplace(reason, now_ms).second)
      log_warning("mirror {} cannot copy {}-{}; retrying: {}", partition->mirror()->name, partition->topic(),
                  partition->index(), reason);
  }
  copy.reason = std::move(reason);
}

void Copier::detach(Copy& copy, int64_t delay_ms) {
  if (copy.link != nullptr) copy.link->remove(copy);
  copy.due_ms = shard_.shard.now_ms() + delay_ms;
  detached_.insert(copy.key);
  rounds_.request();
}

void Copier::wait(Copy& copy, std::string reason) {
  if (!is_copying(*shard_.find(copy.key.topic_id, copy.key.partition))) return detach(copy, idle_interval_ms);
  detach(copy, copy.is_failed ? failed_interval_ms : waiting_backoff.delay_ms(copy.failures++));
  report(copy, std::move(reason));
}

void Copier::fail(Copy& copy, std::string reason, Offset recovery_offset) {
  Partition& partition = *shard_.find(copy.key.topic_id, copy.key.partition);
  if (!is_copying(partition)) return detach(copy, idle_interval_ms);
  detach(copy, failed_interval_ms);
  if (recovery_offset != no_offset) reason += fmt::format(". See: moldau mirror recover {}", partition.mirror()->name);
  if (!copy.is_failed)
    log_error("mirror {}: {}-{} is FAILED: {}", partition.mirror()->name, partition.topic(), partition.index(), reason);
  if (copy.reason.empty()) copy.trouble_since_ms = shard_.shard.now_ms();
  copy.reason = std::move(reason);
  copy.is_failed = true;
  copy.recovery_offset = recovery_offset;
  partition.set_source_end(no_offset);
}

int64_t Copier::lag_ms_of(const Partition& partition, const Copy& copy) const {
  const int64_t now_ms = shard_.shard.now_ms();
  // An idle source responds only every replica.fetch.wait.max.ms.
  const int64_t tolerance_ms = 2 * shard_.replicas.config.replication.fetch_wait_max_ms;
  if (copy.is_caught_up) return std::max<int64_t>(now_ms - copy.link->responded_ms() - tolerance_ms, 0);
  if (copy.complete_ms != Copy::never) return now_ms - copy.complete_ms;
  // Only the records can tell how far it was behind before this broker led it.
  const bool is_dated =
      copy.source_end > partition.log_end_offset() && copy.last_batch && copy.last_batch->max_timestamp_ms > 0;
  return std::max(now_ms - copy.led_since_ms,
                  is_dated ? partition.wall_clock_ms() - copy.last_batch->max_timestamp_ms : 0);
}

PartitionStatus Copier::status_of(const Partition& partition, const Copy& copy) const {
  const int64_t now_ms = shard_.shard.now_ms();
  const bool is_fetching = copy.link != nullptr && copy.reason.empty();
  const int64_t contact_ms = std::max(copy.contact_ms, is_fetching ? copy.link->responded_ms() : Copy::never);
  PartitionStatus status{.partition_index = partition.index(),
                         .leader_epoch = partition.leader_epoch(),
                         .state = copy.is_failed        ? "FAILED"
                                  : copy.reason.empty() ? std::string(name_of(partition.mirror()->state))
                                                        : "WAITING",
                         .reason = copy.reason,
                         .trouble_ms = copy.reason.empty() ? 0 : now_ms - copy.trouble_since_ms,
                         .start_offset = partition.log_start_offset().value(),
                         .end_offset = partition.high_watermark().value(),
                         .source_end_offset = copy.source_end.value(),
                         .contact_age_ms = contact_ms == Copy::never ? -1 : now_ms - contact_ms,
                         .has_open_transaction = partition.last_stable_offset() < partition.high_watermark(),
                         .recovery_offset = copy.recovery_offset.value()};
  if (partition.is_mirrored())
    status.lag_ms = lag_ms_of(partition, copy);
  else if (copy.mirrored_end != no_offset)
    status.late_records = std::max<int64_t>(copy.source_end - copy.mirrored_end, 0);
  return status;
}

void Copier::visit(const std::function<void(const Partition&, const PartitionStatus&)>& visitor) const {
  for (const auto& [key, copy] : copies_)
    if (const Partition* partition = shard_.find(key.topic_id, key.partition))
      visitor(*partition, status_of(*partition, copy));
}

// --- rounds ---

task<void> Copier::run() {
  while (co_await rounds_.begin(next_due_us())) {
    const bool is_survey = std::exchange(wants_survey_, false);
    (void)co_await background_.sleep_ms(round_delay_ms);
    const bool has_new_settings = linked_mirror_ != mirror_;
    if (has_new_settings)
      for (auto& [key, copy] : copies_) detach(copy, 0);
    linked_mirror_ = mirror_;
    co_await close_links(has_new_settings);
    std::vector<Probe> probes = take_due(is_survey);
    for (std::span rest(probes); !rest.empty(); rest = rest.subspan(std::min(rest.size(), max_probes)))
      co_await examine(rest.first(std::min(rest.size(), max_probes)));
    if (copies_.empty()) co_await source_.close();
    rounds_.end();
  }
  co_await close_links(true);
  co_await source_.close();
}

int64_t Copier::next_due_us() const {
  int64_t due_ms = INT64_MAX / 1000;
  if (!links_.empty()) due_ms = shard_.shard.now_ms() + idle_interval_ms;
  for (const PartitionKey& key : detached_) due_ms = std::min(due_ms, copies_.at(key).due_ms);
  return due_ms * 1000;
}

// A link that has just lost its partitions stays, because it knows how large a response may be.
task<void> Copier::close_links(bool closes_all) {
  for (const auto links = links_; const auto& [id, link] : links) {
    if (!closes_all && !(link->is_empty() && detached_.empty())) continue;
    co_await link->close();
    links_.erase(id);
  }
}

std::vector<Copier::Probe> Copier::take_due(bool takes_all) {
  std::vector<Probe> probes;
  std::vector<PartitionKey> expired;
  const auto take = [&](Copy& copy) {
    const Partition& partition = *shard_.find(copy.key.topic_id, copy.key.partition);
    if (!partition.is_mirrored() &&
        (!mirror_ || partition.wall_clock_ms() - partition.mirror()->since_ms > late_records_watch_ms))
      return expired.push_back(copy.key);
    probes.push_back({.key = copy.key,
                      .generation = copy.generation,
                      .name = {partition.topic(), partition.index()},
                      .is_fetching = copy.link != nullptr,
                      .end = partition.log_end_offset(),
                      .last_epoch = partition.last_record_epoch()});
  };
  if (takes_all)
    for (auto& [key, copy] : copies_) take(copy);
  else
    for (const PartitionKey& key : detached_)
      if (copies_.at(key).due_ms <= shard_.shard.now_ms()) take(copies_.at(key));
  for (const PartitionKey& key : expired) remove(key);
  std::ranges::sort(probes, {}, &Probe::name);
  return probes;
}

Copy* Copier::find(const Probe& probe) {
  const auto found = copies_.find(probe.key);
  return probe.is_done || found == copies_.end() || found->second.generation != probe.generation ? nullptr
                                                                                                 : &found->second;
}

task<void> Copier::examine(std::span<Probe> probes) {
  std::vector<std::string> names;
  for (const Probe& probe : probes)
    if (names.empty() || names.back() != probe.name.topic) names.push_back(probe.name.topic);
  client_result<SourceTopics> topics = moldau::fail(client::Error{.message = "the mirror's settings are missing"});
  if (linked_mirror_ != nullptr) {
    if (auto used = co_await source_.use(linked_mirror_); used)
      topics = co_await source_.topics(std::move(names));
    else
      topics = moldau::fail(std::move(used.error()));
  }
  for (Probe& probe : probes) {
    Copy* copy = find(probe);
    if (copy != nullptr && !topics) wait(*copy, reason_of(topics.error()));
    probe.is_done = copy == nullptr || !topics || !find_leader(probe, *copy, topics->at(probe.name.topic));
  }
  if (!topics) co_return;
  for (const auto& [name, topic] : *topics)
    if (topic.metadata != nullptr) source_.cluster().cache_topics({*topic.metadata});
  co_await find_offsets(probes);
  co_await find_epoch_ends(probes);
  for (Probe& probe : probes) {
    co_await decide(probe);
    if (shard_.shard.should_yield()) co_await runtime::yield();
  }
}

bool Copier::find_leader(Probe& probe, Copy& copy, const SourceTopic& topic) {
  const std::string& mirror = linked_mirror_->settings.name;
  const std::string advice = fmt::format(
      "Keep what is here with: moldau mirror stop {} --topic {} --force. Then delete the "
      "topic here if you want the source's",
      mirror, probe.name.topic);
  const auto index = static_cast<size_t>(probe.name.partition);
  if (topic.metadata != nullptr && !is_same_topic(linked_mirror_->settings, probe.key.topic_id, topic.metadata->id))
    return fail(copy, "the topic has been recreated at the source. " + advice, no_offset), false;
  if (topic.error == ErrorCode::unknown_topic_or_partition ||
      (topic.metadata != nullptr && index >= topic.metadata->partitions.size())) {
    if (copy.reason.empty() || shard_.shard.now_ms() - copy.trouble_since_ms < missing_patience_ms)
      return wait(copy, "the source does not know the partition"), false;
    return fail(copy, "the source no longer has the partition. " + advice, no_offset), false;
  }
  if (topic.error == ErrorCode::topic_authorization_failed) return wait(copy, missing_right_reason), false;
  if (topic.metadata == nullptr)
    return wait(copy, fmt::format("the source's metadata of the topic is {}", protocol::error_name(topic.error))),
           false;
  probe.topic_id = topic.metadata->id;
  probe.leader = topic.metadata->partitions[index].leader_id;
  probe.leader_epoch = LeaderEpoch(topic.metadata->partitions[index].leader_epoch);
  if (!source_.brokers().contains(probe.leader)) return wait(copy, "the partition has no leader at the source"), false;
  if (probe.leader_epoch < shard_.find(probe.key.topic_id, probe.key.partition)->mirror()->epoch) return true;
  // Once stopped, this means that the source mirrors from here, so its new records are not late.
  if (copy.mirrored_end != no_offset) copy.source_end = no_offset;
  return wait(copy, "its leader epoch here has to be raised above the source's, which the next sync does"), false;
}

task<void> Copier::find_offsets(std::span<Probe> probes) {
  std::vector<client::OffsetQuery> queries;
  for (const int64_t timestamp : {client::earliest_offset, client::latest_offset})
    for (const Probe& probe : probes)
      if (!probe.is_done) queries.push_back({probe.name, timestamp});
  const size_t count = queries.size() / 2;
  const auto found = co_await client::find_offsets(source_.cluster(), std::move(queries));
  size_t next = 0;
  for (Probe& probe : probes) {
    if (probe.is_done) continue;
    const size_t index = next++;
    std::optional<client::Error> error = found ? (*found)[index].error : found.error();
    if (!error) error = (*found)[count + index].error;
    Copy* copy = find(probe);
    if (copy != nullptr && error) wait(*copy, reason_of(*error));
    if ((probe.is_done = copy == nullptr || error)) continue;
    probe.source_start = Offset(std::max<int64_t>((*found)[index].offset, 0));
    probe.source_end = Offset(std::max<int64_t>((*found)[count + index].offset, 0));
    copy->contact_ms = shard_.shard.now_ms();
    copy->source_end = probe.is_fetching ? std::max(copy->source_end, probe.source_end) : probe.source_end;
    const Partition& partition = *shard_.find(probe.key.topic_id, probe.key.partition);
    if (!partition.is_mirrored() && copy->mirrored_end == no_offset) copy->mirrored_end = mirrored_end_of(partition);
    if (!is_copying(partition)) detach(*copy, idle_interval_ms);
    probe.is_done = probe.is_fetching || !is_copying(partition);
  }
}

task<void> Copier::find_epoch_ends(std::span<Probe> probes) {
  std::map<int32_t, std::vector<Probe*>> by_leader;
  for (Probe& probe : probes)
    if (!probe.is_done && probe.last_epoch != no_leader_epoch && probe.last_epoch <= probe.leader_epoch)
      by_leader[probe.leader].push_back(&probe);
  for (const auto& [leader, asked] : by_leader) {
    std::vector<EpochQuery> queries;
    for (const Probe* probe : asked) queries.push_back({probe->name, probe->leader_epoch, probe->last_epoch});
    co_await query_epoch_ends(source_.cluster(), leader, queries);
    for (size_t i = 0; i < asked.size(); ++i) {
      if (Copy* copy = find(*asked[i]); copy != nullptr && !queries[i].end)
        wait(*copy, reason_of(queries[i].end.error()));
      asked[i]->is_done = !queries[i].end;
      asked[i]->epoch_end = queries[i].end.value_or(std::nullopt);
    }
  }
}

task<void> Copier::decide(Probe& probe) {
  Copy* copy = find(probe);
  if (copy == nullptr) co_return;
  const std::shared_ptr<Partition> partition = shard_.find(probe.key.topic_id, probe.key.partition)->shared_from_this();
  if (partition->log_end_offset() != probe.end) co_return detach(*copy, 0);
  if (awaits_followers_after_recovery(*shard_.image, *partition))
    co_return wait(*copy, "a replica has not been in sync since moldau mirror recover. Bring it back, or reassign it");
  const bool is_empty = partition->log_start_offset() == probe.end;
  const bool is_expired = probe.source_start > probe.end && !is_empty;
  const bool has_unknown_epoch = probe.leader_epoch != no_leader_epoch && probe.last_epoch > probe.leader_epoch;
  // The source's log may end above its high watermark. Compaction can remove a whole epoch from a replica, so a link's
  // comparison decides whether an unknown epoch matters.
  const bool has_diverged =
      has_unknown_epoch || (probe.epoch_end ? probe.epoch_end->end_offset : probe.source_end) < probe.end;
  const bool is_doubtful = probe.epoch_end && probe.epoch_end->epoch != probe.last_epoch;
  if (!is_expired && !has_diverged && !is_doubtful) co_return attach(probe, *copy, *partition);

  const ErrorCode woken = co_await replicas::wake(shard_, partition, replicas::WakeReason::maintenance);
  if (copy = find(probe); copy == nullptr) co_return;
  if (woken != ErrorCode::none) co_return wait(*copy, "its log here cannot be opened");
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  const Offset everything = std::min(log->log_start_offset(), probe.source_start);
  // Kafka Streams deletes the records of such a topic as soon as it has processed them.
  if (is_expired && probe.name.topic.ends_with("-repartition")) {
    wait(*copy, "the source has deleted records before they were copied");
    (void)co_await partition->delete_records_before(log->high_watermark());
    co_return;
  }
  if (is_expired)
    co_return fail(*copy,
                   fmt::format("the source has deleted offsets {} to {} before they were copied", probe.end,
                               probe.source_start - 1),
                   everything);
  if (!has_diverged && log->config().is_compacted) co_return attach(probe, *copy, *partition);
  const client_result<Offset> common_end = co_await find_divergence(probe, *log);
  if (copy = find(probe); copy == nullptr) co_return;
  if (!common_end) co_return wait(*copy, reason_of(common_end.error()));
  // In a compacted log, the records that go may have replaced older ones. Remote segments cannot be shortened.
  const bool keeps_nothing = log->config().is_compacted || *common_end <= log->local_start_offset();
  const char* why = !keeps_nothing || *common_end <= log->log_start_offset() ? ""
                    : log->config().is_compacted
                        ? ", and a compacted log must be copied again in full"
                        : ", and a log whose remote segments reach that far must be copied again in full";
  fail(*copy, fmt::format("the source does not have the records from offset {} on{}", *common_end, why),
       keeps_nothing ? everything : *common_end);
}

// Goes back through the leader epochs as a follower would (KIP-279), but truncates nothing.
task<client_result<Offset>> Copier::find_divergence(Probe& probe, const storage::Log& log) {
  LeaderEpochs epochs = log.leader_epochs();
  const Offset start = log.log_start_offset();
  Offset end = probe.end;
  while (end > start) {
    epochs.truncate_from_end(end);
    if (!epochs.latest() || probe.leader_epoch == no_leader_epoch) break;
    const EpochEntry last = *epochs.latest();
    if (last.epoch > probe.leader_epoch) {
      end = last.start_offset;
      continue;
    }
    EpochQuery query{probe.name, probe.leader_epoch, last.epoch};
    co_await query_epoch_ends(source_.cluster(), probe.leader, std::span(&query, 1));
    MOLDAU_CO_TRY(const std::optional<EpochEnd> found, std::move(query.end));
    if (!found) break;
    if (found->epoch == last.epoch) co_return std::min(end, found->end_offset);
    end = last.start_offset;
  }
  co_return std::min(end, probe.source_end);
}

void Copier::attach(const Probe& probe, Copy& copy, Partition& partition) {
  if (!source_.brokers().contains(probe.leader)) return detach(copy, 0);
  std::shared_ptr<Link>& link = links_[{probe.leader, std::string(partition.health()->path())}];
  if (!link) link = std::make_shared<Link>(shard_, *this, linked_mirror_, source_.cluster().options().connection);
  copy.source_epoch = probe.leader_epoch;
  copy.source_start = probe.source_start;
  detached_.erase(copy.key);
  link->add(partition, copy, source_.brokers().at(probe.leader), probe.topic_id);
}

}  // namespace moldau::mirrors
