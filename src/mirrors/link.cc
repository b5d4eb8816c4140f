#include "mirrors/link.h"

#include "base/log.h"
#include "mirrors/copier.h"
#include "protocol/legacy_batch.h"
#include "protocol/messages/metadata_request.h"
#include "replicas/peer_replica.h"

namespace moldau::mirrors {

using protocol::ErrorCode;
using replicas::Partition;
using storage::log_result;

namespace {

constexpr int16_t last_fetch_version_with_names = 12;
constexpr int32_t min_response_bytes = 128 << 10;
constexpr int32_t max_response_bytes = 8 << 20;
constexpr size_t stride_bytes = 16 << 20;
constexpr int64_t followers_poll_ms = 5;
constexpr int64_t rejoin_delay_ms = 100;
constexpr int64_t max_pause_ms = 100;
// While little arrives, fetches are this far apart. A fetch for each of the source's appends would cost both sides more
// than the records do.
constexpr int64_t fetch_interval_us = 20'000;

}  // namespace

class Link::Endpoint final : public replicas::FetchEndpoint {
 public:
  explicit Endpoint(Link& link) : link_(link) {}

  task<client_result<client::BrokerPtr>> connect(runtime::Scope& scope) override {
    MOLDAU_CO_TRY(client::BrokerPtr connection,
                  co_await client::BrokerConnection::open(link_.shard_.replicas.environment, scope, link_.address_,
                                                          link_.options_));
    protocol::MetadataRequest request;
    request.topics.emplace();
    const auto response = co_await connection->call<protocol::MetadataResponse>(std::move(request));
    const client_result<> checked =
        response ? check_cluster_id(link_.mirror_->settings, response->message) : fail(client::Error(response.error()));
    if (!checked) connection->close();
    MOLDAU_CO_CHECK(checked);
    const auto version = connection->choose_version(protocol::ApiKey::fetch, protocol::FetchRequest::valid_versions);
    if (version.value_or(0) <= last_fetch_version_with_names) link_.uses_topic_ids_ = false;
    ++link_.connection_count_;
    co_return connection;
  }

  [[nodiscard]] Limits limits() const override {
    const int64_t rate = link_.mirror_->settings.throttle_bytes_per_second;
    const size_t memory_bytes =
        link_.shard_.replicas.environment.memory_plan().requests_bytes / 2 / link_.copier_.link_count();
    auto bytes = std::min(response_bytes_,
                          static_cast<int32_t>(std::clamp<size_t>(memory_bytes, min_response_bytes, INT32_MAX)));
    if (rate > 0) bytes = static_cast<int32_t>(std::min<int64_t>(bytes, rate / 4));
    return {.max_bytes = bytes,
            .partition_max_bytes = bytes,
            .max_version = link_.uses_topic_ids_ ? int16_t{INT16_MAX} : last_fetch_version_with_names};
  }

  [[nodiscard]] Topic remote_topic(const Uuid& id) const override { return link_.source_topics_.at(id); }

  [[nodiscard]] Uuid local_topic(const protocol::FetchResponse::FetchableTopicResponse& topic) const override {
    const auto find = [](const auto& ids, const auto& key) { return ids.contains(key) ? ids.at(key) : Uuid{}; };
    return topic.topic.empty() ? find(link_.topics_by_source_id_, topic.topic_id)
                               : find(link_.topics_by_name_, topic.topic);
  }

  // Each fetch costs a round trip, so a distant source needs large responses. On a slow line they would time out.
  [[nodiscard]] int64_t on_response(size_t size_bytes, int64_t duration_us) override {
    if (duration_us > 4'000'000)
      response_bytes_ = std::max(response_bytes_ / 2, min_response_bytes);
    else if (duration_us < 1'000'000 && duration_us > 10'000 && std::cmp_greater(size_bytes, response_bytes_ / 2))
      response_bytes_ = std::min(response_bytes_ * 2, max_response_bytes);
    link_.responded_before_ms_ = std::exchange(link_.responded_ms_, link_.shard_.shard.now_ms());
    // A topic without an id may have been recreated while no fetch was waiting at the source.
    if (!link_.uses_topic_ids_ && link_.responded_ms_ - link_.responded_before_ms_ >
                                      link_.shard_.replicas.config.replication.fetch_wait_max_ms + max_pause_ms)
      ++link_.connection_count_;
    const int64_t now_us = link_.shard_.shard.now_us();
    const bool is_small = size_bytes < min_response_bytes / 2;
    return std::max(link_.mirror_->throttle.acquire(size_bytes, now_us),
                    is_small ? now_us - duration_us + fetch_interval_us : 0);
  }

  void on_error(const client::Error& error, bool, size_t) override {
    if (error.kind == client::Error::Kind::timed_out) response_bytes_ = min_response_bytes;
    while (!link_.copies_.empty()) link_.copier_.wait(*link_.copies_.begin()->second, reason_of(error));
  }

 private:
  Link& link_;
  int32_t response_bytes_ = 1 << 20;
};

Link::Link(replicas::ReplicaShard& shard, Copier& copier, MirrorPtr mirror, client::ConnectionOptions options)
    : FetchedPartitions(shard, false,
                        [this](FetchedPartitions& self) { fetcher_.request_exchange(shard_.shard, self); }),
      copier_(copier),
      mirror_(std::move(mirror)),
      options_(std::move(options)),
      received_bytes_(shard.metrics.shared_counter("moldau_mirror_received_bytes_total",
                                                   "Bytes copied from the source of a mirror.",
                                                   {{"mirror", mirror_->settings.name}})),
      fetcher_(shard, std::make_unique<Endpoint>(*this)) {}

void Link::add(Partition& partition, Copy& copy, const runtime::Address& leader, const Uuid& source_topic_id) {
  address_ = leader;
  source_topics_[partition.topic_id()] = {source_topic_id, partition.topic()};
  topics_by_source_id_[source_topic_id] = topics_by_name_[partition.topic()] = partition.topic_id();
  if (source_topic_id.is_zero()) uses_topic_ids_ = false;
  copy.link = this;
  copy.compared_connection = 0;
  copy.last_batch.reset();
  copies_[copy.key] = &copy;
  FetchedPartitions::add(partition);
  // Only a comparison can show that the cause is gone.
  if (copy.is_failed && partition.is_asleep()) wake_and_fetch_again(*find(copy.key, copy.leader_epoch));
}

void Link::remove(Copy& copy) {
  if (std::exchange(copy.is_caught_up, false)) copy.tombstones_safe_ms = copy.complete_ms = responded_ms_;
  if (copy.reason.empty()) copy.contact_ms = std::max(copy.contact_ms, responded_ms_);
  copy.link = nullptr;
  copies_.erase(copy.key);
  FetchedPartitions::remove(copy.key);
}

task<void> Link::close() {
  MOLDAU_ASSERT(is_empty());
  stop();
  return fetcher_.stop();
}

// --- what to fetch ---

Copy* Link::find_copy(const Partition& partition, LeaderEpoch epoch) {
  const Follower* follower = find(partition.key(), epoch);
  return follower != nullptr && position_of(*follower) ? copies_.at(partition.key()) : nullptr;
}

// A partition that sleeps is compared once there is something to append.
bool Link::must_compare(const Partition& partition, const Copy& copy) const {
  return copy.compared_connection != connection_count_ && !partition.is_asleep() &&
         partition.log_end_offset() > std::max(partition.log_start_offset(), copy.source_start);
}

Offset Link::fetch_offset(const Partition& partition, const Copy& copy) const {
  const Offset end = partition.log_end_offset();
  if (partition.log_start_offset() == end) return std::max(end, copy.source_start);
  return must_compare(partition, copy) ? end - 1 : end;
}

std::optional<replication::FetchPosition> Link::next_position(Follower& follower) {
  const Partition& partition = *follower.partition;
  Copy& copy = *copies_.at(partition.key());
  const Offset offset = fetch_offset(partition, copy);
  // Only a response shows that the copy is complete. Without records to send, the source includes a partition only in
  // the first response after it has joined the session (KIP-227).
  if (!copy.is_caught_up && offset >= copy.source_end && is_in_session_of_leader(follower)) {
    back_off_until(follower, shard_.shard.now_ms() + rejoin_delay_ms);
    return std::nullopt;
  }
  if (partition.high_watermark() >= std::min(copy.awaited_offset, partition.log_end_offset()))
    return replication::FetchPosition{copy.source_epoch, offset, no_leader_epoch, no_offset};
  if (partition.is_under_min_isr())
    copier_.report(copy, "too few of its replicas here are in sync (min.insync.replicas)");
  back_off_until(follower, shard_.shard.now_ms() + (partition.is_under_min_isr() ? 1000 : followers_poll_ms));
  return std::nullopt;
}

// --- responses ---

task<void> Link::apply(Follower& follower, std::shared_ptr<Partition> partition, const Response& response) {
  Copy* copy = copies_.at(partition->key());
  const LeaderEpoch epoch = copy->leader_epoch;
  if (response.error_code == ErrorCode::topic_authorization_failed) co_return copier_.wait(*copy, missing_right_reason);
  if (response.error_code == ErrorCode::corrupt_message)
    co_return copier_.wait(*copy, "the source's log is corrupt. Repair it, or elect another of its replicas there");
  if (response.error_code != ErrorCode::none)
    co_return copier_.wait(
        *copy, fmt::format("the source responds to a fetch with {}", protocol::error_name(response.error_code)));
  const Offset requested = follower.session_position->offset;
  if (requested != fetch_offset(*partition, *copy)) co_return;
  copy->source_start = std::max(copy->source_start, Offset(response.log_start_offset));
  copy->source_end = Offset(response.high_watermark);
  if (std::exchange(copy->is_caught_up, false)) copy->tombstones_safe_ms = copy->complete_ms = responded_before_ms_;
  if (partition->is_asleep()) {
    if (response.records.size() == 0 && copy->source_start <= partition->log_start_offset() && !copy->is_failed)
      co_return on_progress(*partition, *copy);
    if (partition->wake_failure() != Partition::WakeFailure::none)
      copier_.report(*copy, "its log here cannot be opened");
    co_return wake_and_fetch_again(follower);
  }
  const Offset end_before = partition->log_end_offset();
  log_result<> outcome = co_await inspect_log(*partition, epoch);
  if (outcome) outcome = co_await copy_batches(*partition, epoch, requested, response);
  if (copy = find_copy(*partition, epoch); copy == nullptr) co_return;
  // On a full disk too, because this frees space.
  const Offset start = std::min(copy->source_start, partition->high_watermark());
  if (start > partition->log_start_offset() && !copy->is_failed && (outcome || outcome.error().is_disk_full())) {
    const auto deleted = co_await partition->delete_records_before(start);
    if (!deleted) outcome = fail(storage::Error(deleted.error()));
    if (copy = find_copy(*partition, epoch); copy == nullptr) co_return;
  }
  if (!outcome) {
    copier_.report(*copy, outcome.error().message);
    co_return back_off(copy->key, epoch, outcome.error().code);
  }
  if (copy->is_failed && must_compare(*partition, *copy)) co_return;
  // A comparison alone is no progress: a connection that keeps breaking may never get further.
  const bool has_only_compared =
      requested < end_before && response.records.size() > 0 && partition->log_end_offset() == end_before;
  if (has_only_compared && end_before < copy->source_end && !copy->is_failed) co_return;
  on_progress(*partition, *copy);
  // Records that are not committed here cannot be deleted yet, and an idle source would not respond again.
  if (std::min(copy->source_start, partition->log_end_offset()) > partition->log_start_offset())
    back_off_until(*find(copy->key, epoch), shard_.shard.now_ms() + followers_poll_ms);
}

// Reads what the checks need to know about the local log.
task<log_result<>> Link::inspect_log(Partition& partition, LeaderEpoch epoch) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  if (log->health()->is_hung()) co_return fail(log->health()->hung_error());
  const Offset end = log->log_end_offset();
  Copy* copy = find_copy(partition, epoch);
  if (log->log_start_offset() == end) copy->started_empty = true;
  if (log->local_start_offset() == end) co_return log_result<>{};
  if (!copy->tombstones_safe_ms && log->config().is_compacted) {
    const storage::SegmentPtr segment = log->segments_between(end - 1, end).front();
    MOLDAU_CO_TRY(const int64_t written_ms, co_await segment->modified_ms());
    if (copy = find_copy(partition, epoch); copy == nullptr) co_return log_result<>{};
    copy->tombstones_safe_ms = shard_.shard.now_ms() - (log->expiry_now_ms() - written_ms);
  }
  if (copy->last_batch || !must_compare(partition, *copy)) co_return log_result<>{};
  MOLDAU_CO_TRY(const storage::ReadInfo read, co_await log->read(end - 1, 1, true, storage::ReadIsolation::log_end));
  if (read.file == nullptr) co_return log_result<>{};
  Bytes header(std::min<size_t>(read.size_bytes, protocol::record_batch_header_bytes));
  MOLDAU_CO_TRY(const size_t size_bytes, co_await read.file->read_at(read.position, header));
  if (copy = find_copy(partition, epoch); copy != nullptr && size_bytes == header.size())
    copy->last_batch = protocol::read_header_any_magic(header);
  co_return log_result<>{};
}

// The source keeps a tombstone or a transaction marker for only delete.retention.ms. Without it, this log would keep a
// deleted key or an open transaction forever.
bool Link::may_have_missed_tombstones(const Partition& partition, const Copy& copy) const {
  const storage::LogConfig& config = partition.shared_log()->config();
  // A first copy must be able to finish, however short that time is.
  const int64_t retention_ms = std::max<int64_t>(config.delete_retention_ms, copy.started_empty ? 60'000 : 1'000);
  return config.is_compacted && copy.tombstones_safe_ms &&
         shard_.shard.now_ms() - *copy.tombstones_safe_ms > retention_ms;
}

task<log_result<>> Link::copy_batches(Partition& partition, LeaderEpoch epoch, Offset requested,
                                      const Response& response) {
  Copy* copy = find_copy(partition, epoch);
  if (copy == nullptr) co_return log_result<>{};
  const Offset end = partition.log_end_offset();
  const LogTail tail{.end = std::max(end, requested),
                     .is_empty = partition.log_start_offset() == end,
                     .is_compacted = partition.log().config().is_compacted,
                     .last_epoch = partition.last_record_epoch(),
                     .last_batch = requested < end ? copy->last_batch : std::nullopt};
  const CheckedBatches checked =
      check_batches(response.records.bytes, tail, copy->source_end, partition.mirror()->epoch);
  const Offset everything = std::min(partition.log_start_offset(), copy->source_start);
  if (!tail.is_empty && may_have_missed_tombstones(partition, *copy) &&
      replicas::has_offset_gaps(checked.batches, end)) {
    copier_.fail(*copy,
                 "the source has compacted records that this log lacks, and may have removed tombstones among them "
                 "(delete.retention.ms)",
                 everything);
    co_return log_result<>{};
  }
  if (checked.has_compared || (!tail.last_batch && response.records.size() > 0))
    copy->compared_connection = connection_count_;
  if (const Offset start = checked.batches.empty() ? requested : std::min(requested, checked.first_offset);
      tail.is_empty && start != end) {
    if (start > end && end.value() > 0)
      log_warning("{}-{}: the source of mirror {} deleted offsets {} to {} before they were copied", partition.topic(),
                  partition.index(), mirror_->settings.name, end, start - 1);
    MOLDAU_CO_CHECK(co_await partition.restart_mirrored_at(start, epoch));
  }
  log_result<> appended;
  if (!checked.batches.empty()) appended = co_await partition.append_mirrored(checked.batches, epoch);
  if (copy = find_copy(partition, epoch); copy == nullptr) co_return appended;
  if (!appended) copy->last_batch.reset();
  MOLDAU_CO_CHECK(appended);
  if (!checked.batches.empty()) on_appended(partition, *copy, checked);
  if (checked.has_diverged)
    copier_.fail(*copy, checked.fault, everything);
  else if (!checked.fault.empty())
    copier_.fail(*copy, checked.fault + ". Repair the source's log, or elect another of its replicas there", no_offset);
  co_return log_result<>{};
}

void Link::on_appended(const Partition& partition, Copy& copy, const CheckedBatches& checked) {
  received_bytes_->add(checked.batches.size());
  copy.last_batch = checked.last;
  copy.source_end = std::max(copy.source_end, partition.log_end_offset());
  if (copy.started_empty) copy.tombstones_safe_ms = shard_.shard.now_ms();
  // Known only by its name, the topic could be recreated between two fetches. A fetch that waits would notice.
  if (!uses_topic_ids_ && partition.log_end_offset() < copy.source_end) copy.compared_connection = 0;
  if ((copy.stride_bytes += checked.batches.size()) < stride_bytes) return;
  copy.awaited_offset = std::exchange(copy.stride_offset, partition.log_end_offset());
  copy.stride_bytes = 0;
}

void Link::on_progress(Partition& partition, Copy& copy) {
  copier_.report(copy, "");
  partition.set_source_end(copy.source_end);
  Follower& follower = *find(copy.key, copy.leader_epoch);
  follower.is_caught_up = copy.is_caught_up = partition.log_end_offset() >= copy.source_end;
  if (!copy.is_caught_up) return;
  copy.started_empty = false;
  follower.kept_awake = nullptr;
}

}  // namespace moldau::mirrors
