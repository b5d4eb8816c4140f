#include "replicas/after_power_cut.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/legacy_batch.h"
#include "replicas/directory_set.h"
#include "replicas/other_replica.h"
#include "replication/follower_replica.h"
#include "storage/segment_examination.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::Log;
using storage::log_result;

namespace {

constexpr std::string_view note_file = ".moldau_kept";
constexpr std::string_view compared = "compared";
constexpr int64_t patience_us = 30'000'000;
constexpr int64_t retry_interval_ms = 200;
constexpr size_t logs_at_once = 32;  // each has a connection

// Who may be elected without a loss.
std::vector<int32_t> eligible_brokers(const metadata::Partition& partition) {
  std::vector<int32_t> eligible = partition.isr;
  eligible.insert(eligible.end(), partition.eligible_leader_replicas.begin(), partition.eligible_leader_replicas.end());
  return eligible;
}

bool has_log_directory(const Replicas& replicas, const metadata::Topic& topic, int32_t partition) {
  const std::string name = storage::partition_directory_name(topic.name, partition);
  return std::ranges::any_of(replicas.directories->directories(),
                             [&](const auto& directory) { return directory->found.contains(name); });
}

// Whether all topics of which this broker may be elected leader have moldau.durable.acks, and a log here.
bool are_durable_and_here(const Replicas& replicas, const metadata::MetadataImage& image) {
  const int32_t id = replicas.config.node_id.value();
  const metadata::TopicConfig defaults = metadata::topic_defaults(replicas.effective_config(image));
  for (const auto& [name, topic] : image.topics_by_name) {
    const metadata::TopicConfig config =
        metadata::topic_config(defaults, image.find_configs(metadata::ResourceType::topic, topic->name));
    for (const metadata::Partition& partition : topic->partitions) {
      const std::vector<int32_t> eligible = eligible_brokers(partition);
      if (std::ranges::find(eligible, id) == eligible.end()) continue;
      if (config.durable_acks && has_log_directory(replicas, *topic, partition.index)) continue;
      log_warning("after a power cut, this broker cannot say that it has kept all records: {}-{} {}", topic->name,
                  partition.index, config.durable_acks ? "has no log here" : "does not have moldau.durable.acks=true");
      return false;
    }
  }
  return true;
}

// Compares one log with those of other replicas.
class Completion {
 public:
  Completion(ReplicaShard& shard, ReplicaFetchers& fetchers, std::shared_ptr<Partition> partition)
      : shard_(shard), fetchers_(fetchers), partition_(std::move(partition)), log_(partition_->shared_log()) {}

  // `was_cut`: by this start. Else perhaps by the one before.
  task<void> run(bool was_cut, int64_t deadline_us) {
    const Offset before = log_->log_end_offset();
    if (was_cut) damaged_from_ = co_await find_damage();
    while (!shard_.replicas.is_stopping && !log_->is_offline()) {
      const std::vector<int32_t> others = candidates();
      if (others.empty()) break;
      if (shard_.shard.now_us() < deadline_us && co_await compare_with_any(others)) break;
      if (shard_.shard.now_us() >= deadline_us) {
        log_warning(
            "{}-{}: this log was cut after a power cut, and no other replica answers. If this broker becomes the "
            "leader, records behind offset {} may be lost",
            partition_->topic(), partition_->index(), log_->log_end_offset() - 1);
        break;
      }
      co_await runtime::sleep_ms(retry_interval_ms);
    }
    if (log_->log_end_offset() != before)
      log_info(
          "{}-{}: the log, which was cut at offset {} after a power cut, now ends at offset {}, as another replica's",
          partition_->topic(), partition_->index(), before, log_->log_end_offset());
  }

 private:
  [[nodiscard]] const metadata::Partition* described() const {
    const metadata::Topic* topic = shard_.image->find_topic(partition_->topic_id());
    return topic == nullptr ? nullptr : topic->find(partition_->index());
  }

  // The leader, or without one the others that may be elected. If this broker may not be, only damage matters.
  [[nodiscard]] std::vector<int32_t> candidates() const {
    const metadata::Partition* now = described();
    if (now == nullptr) return {};
    std::vector<int32_t> eligible = eligible_brokers(*now);
    if (std::erase(eligible, shard_.replicas.config.node_id.value()) == 0 && !damaged_from_) return {};
    return now->leader == metadata::no_leader ? eligible : std::vector<int32_t>{now->leader};
  }

  // At most one disk is damaged: so this log is complete, or any other.
  task<bool> compare_with_any(std::vector<int32_t> others) {
    bool is_done = false;
    for (const int32_t broker : others) {
      runtime::Scope scope;
      if (const auto other = co_await OtherReplica::connect(shard_, scope, broker)) {
        log_result<> outcome = co_await take_missing(*other);
        if (outcome && damaged_from_) outcome = co_await replace_damaged_end(*other);
        is_done = outcome.has_value();
        other->close();
      }
      co_await scope.join();
      if (is_done) break;
    }
    co_return is_done;
  }

  // Where the last two segments are damaged first. These records are cut, so that the other replica gives them again. A
  // repair would bring them back too, but the producers' state was read without them.
  task<std::optional<Offset>> find_damage() {
    const std::vector<storage::SegmentPtr> segments = log_->segments_between(Offset(0), log_->log_end_offset());
    for (size_t i = segments.size() - std::min<size_t>(segments.size(), 2); i < segments.size(); ++i)
      if (co_await log_->examine(segments[i], {}) && segments[i]->trust().has_damage())
        co_return segments[i]->trust().damage().front().first_offset;
    co_return std::nullopt;
  }

  // What a fetcher has asked for must not be appended behind the cut.
  task<log_result<>> replace_damaged_end(OtherReplica other) {
    const LeaderEpoch epoch(partition_->leader_epoch());
    co_await fetchers_.removed(shard_, {partition_->topic_id(), partition_->index()});
    log_result<> done = co_await cut_from(*damaged_from_, epoch);
    if (done) damaged_from_.reset();
    if (done) done = co_await take_missing(other);
    if (!partition_->is_leader()) co_await fetchers_.became_follower(shard_, *partition_);
    co_return done;
  }

  // For a compacted log. Where one replica has dropped a tombstone, the other may still have what it deleted, and a
  // mixture of both would bring it back.
  task<log_result<>> copy_anew(LeaderEpoch epoch) {
    is_copied_anew_ = true;
    return log_->truncate_fully_and_start_at(log_->log_start_offset(), epoch);
  }

  // Whether compaction has removed records from these batches, or before them.
  static bool has_gaps(ByteView records, Offset from) {
    protocol::BatchCursor cursor(records);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
      const protocol::RecordBatchHeader header = protocol::read_header_of_any_magic((*batch)->bytes);
      if (header.magic < 2 || header.base_offset != from || header.count != header.last_offset_delta + 1) return true;
      from = header.next_offset();
    }
    return false;
  }

  // The batch before `offset` goes as well, because a log can only be cut at a sound one.
  task<log_result<>> cut_from(Offset offset, LeaderEpoch epoch) {
    std::optional<storage::BatchPlace> last;
    if (offset > log_->log_start_offset() && !log_->config().is_compacted)
      for (const storage::SegmentPtr& segment : log_->segments_between(offset - 1, offset))
        if (const auto found = co_await segment->find(offset - 1); found && *found) last = *found;
    if (!last) co_return co_await copy_anew(epoch);
    MOLDAU_CO_CHECK(co_await log_->truncate_to(last->base_offset, epoch));
    co_return log_result<>{};
  }

  [[nodiscard]] LeaderEpoch last_epoch() const {
    if (log_->log_end_offset() == log_->log_start_offset()) return no_leader_epoch;
    return log_->leader_epochs().epoch_of(log_->log_end_offset() - 1).value_or(no_leader_epoch);
  }

  // The log with the newer last record is the more complete one, as in an election of Raft.
  task<log_result<>> take_missing(OtherReplica other) {
    while (true) {
      const Offset end = log_->log_end_offset();
      const auto answer = co_await other.fetch(*partition_, {end, true, last_epoch()});
      if (!answer && answer.error().code == ErrorCode::offset_out_of_range) co_return log_result<>{};  // ours is newer
      if (!answer) co_return fail(answer.error());
      if (partition_->leader_id() != metadata::no_leader)
        co_return log_result<>{};  // it leads, and is followed already
      const auto& data = answer->data();
      const LeaderEpoch epoch(partition_->leader_epoch());
      if (data.diverging_epoch.epoch >= 0) {
        const EpochEnd diverging{LeaderEpoch(data.diverging_epoch.epoch), Offset(data.diverging_epoch.end_offset)};
        const Offset to = replication::truncation_offset(diverging, {.start = log_->log_start_offset(),
                                                                     .end = end,
                                                                     .high_watermark = log_->high_watermark(),
                                                                     .epochs = log_->leader_epochs()});
        MOLDAU_CO_TRY(const LeaderEpoch newest, co_await newest_epoch(other, to));
        if (newest <= last_epoch()) co_return log_result<>{};
        MOLDAU_CO_CHECK(co_await log_->truncate_to(to, epoch));
        continue;
      }
      const ByteView records = data.records.bytes;
      if (records.size() < protocol::batch_up_to_magic_bytes) break;
      if (Offset(data.log_start_offset) > end)
        MOLDAU_CO_CHECK(co_await log_->truncate_fully_and_start_at(Offset(load_be<int64_t>(records.data())), epoch));
      if (!is_copied_anew_ && log_->config().is_compacted && has_gaps(records, end)) {
        MOLDAU_CO_CHECK(co_await copy_anew(epoch));
        continue;
      }
      MOLDAU_CO_CHECK(co_await log_->append_as_follower(records, epoch));
      if (log_->log_end_offset() <= end) co_return fail(storage::Error(ErrorCode::unknown_server_error, "no progress"));
    }
    co_return co_await log_->flush();
  }

  // Of the other replica's last record, if that is at `from` or later.
  task<log_result<LeaderEpoch>> newest_epoch(OtherReplica other, Offset from) {
    LeaderEpoch newest = no_leader_epoch;
    while (true) {
      const auto answer = co_await other.fetch(*partition_, {from, true});
      if (!answer) co_return fail(answer.error());
      const Offset before = from;
      protocol::BatchCursor cursor(answer->data().records.bytes);
      for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
        const protocol::RecordBatchHeader header = protocol::read_header_of_any_magic((*batch)->bytes);
        newest = std::max(newest, header.leader_epoch);
        from = header.next_offset();
      }
      if (from == before) co_return newest;
    }
  }

  ReplicaShard& shard_;
  ReplicaFetchers& fetchers_;
  std::shared_ptr<Partition> partition_;
  std::shared_ptr<Log> log_;
  std::optional<Offset> damaged_from_;
  bool is_copied_anew_ = false;
};

}  // namespace

struct LogToCompare {
  std::shared_ptr<Partition> partition;
  bool was_cut = false;
};

// Works on the list together with others.
static task<void> complete_from(std::vector<LogToCompare>& left, ReplicaShard& shard, ReplicaFetchers& fetchers,
                                int64_t deadline_us) {
  while (!left.empty()) {
    const LogToCompare next = std::move(left.back());
    left.pop_back();
    Completion completion(shard, fetchers, next.partition);
    co_await completion.run(next.was_cut, deadline_us);
  }
}

static task<void> complete_on(ReplicaShard& shard, ReplicaFetchers& fetchers, bool all) {
  std::vector<LogToCompare> left;
  for (const auto& [key, partition] : shard.partitions) {
    const bool was_cut = std::ranges::find(shard.cut_logs, key) != shard.cut_logs.end();
    if (all || was_cut) left.push_back({partition, was_cut});
  }
  shard.cut_logs.clear();
  const int64_t deadline_us = shard.shard.now_us() + patience_us;
  runtime::Scope work;
  for (size_t i = 0; i < logs_at_once && !left.empty(); ++i)
    work.spawn(complete_from(left, shard, fetchers, deadline_us));
  co_await work.join();
}

// --- what the node calls ---

task<bool> AfterPowerCut::look(const metadata::MetadataImage& image, Uuid incarnation) {
  incarnation_ = incarnation;
  const metadata::Broker* self = image.find_broker(replicas_.config.node_id.value());
  is_durable_ = metadata::topic_defaults(replicas_.effective_config(image)).durable_acks;
  if (!is_durable_) co_return false;
  const bool has_kept =
      self != nullptr && co_await read_notes(self->incarnation_id) && are_durable_and_here(replicas_, image);
  must_compare_all_ = must_compare_all_ && has_kept;
  // If this start ends before the controller knows of it, the metadata still has the last one.
  const std::string last = has_kept ? self->incarnation_id.to_string() + " " : "";
  co_await write_notes(last + incarnation.to_string(), false);
  co_return has_kept;
}

task<void> AfterPowerCut::complete_logs() {
  if (!is_durable_) co_return;
  if (!MOLDAU_MUTANT("cut-log-may-lead"))
    co_await replicas_.shards.on_all(
        [this](ReplicaShard& shard) { return complete_on(shard, fetchers_, must_compare_all_); });
  if (!replicas_.is_stopping) co_await write_notes(incarnation_.to_string(), true);
}

task<bool> AfterPowerCut::read_notes(Uuid last_incarnation) {
  bool has_kept = true;
  for (const auto& directory : replicas_.directories->directories()) {
    const auto note = co_await runtime::read_file(replicas_.environment.files(),
                                                  fmt::format("{}/{}", directory->path(), note_file), 4096);
    const std::string_view text = note ? as_text(*note) : std::string_view();
    has_kept = has_kept && !directory->is_offline() && text.contains(last_incarnation.to_string());
    must_compare_all_ = must_compare_all_ || !text.ends_with(compared);
  }
  co_return has_kept;
}

task<void> AfterPowerCut::write_notes(std::string incarnations, bool is_compared) {
  const std::string text = fmt::format("{} {}", incarnations, is_compared ? compared : "cut");
  for (const auto& directory : replicas_.directories->directories()) {
    if (directory->is_offline()) continue;
    const auto written = co_await runtime::write_file_atomically(
        replicas_.environment.files(), fmt::format("{}/{}", directory->path(), note_file), to_bytes(text));
    if (!written)
      log_warning("after a power cut, the controller will not trust the records in {}: {}", directory->path(),
                  written.error().message());
  }
}

}  // namespace moldau::replicas
