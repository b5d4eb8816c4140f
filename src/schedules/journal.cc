#include "schedules/journal.h"

#include <fmt/format.h>

#include "base/log.h"
#include "protocol/batch_builder.h"
#include "protocol/topic_name.h"

namespace moldau::schedules {

using delivery::JournalKey;
using delivery::JournalValue;
using delivery::OffsetSet;
using delivery::ScheduleProducer;
using delivery::TargetProgress;
using protocol::ErrorCode;

namespace {

// Part 0 holds no state. A leader writes a tombstone for this part to fence previous leaders.
constexpr int64_t claim_part = 0;
constexpr size_t max_head_bytes = 256;
constexpr size_t max_part_bytes = 256 << 10;
constexpr size_t max_part_ranges = max_part_bytes / 18;
constexpr int32_t max_tombstones = 1'000;  // per batch

}  // namespace

void Journal::add_done(const OffsetSet& offsets) {
  done_offsets_.add(offsets);
  head_.done_offsets.add(offsets);
  has_changes_ = has_changes_ || !offsets.empty();
}

TargetProgress& Journal::mutable_target_progress() {
  has_changes_ = true;
  return head_.target;
}

// --- writing ---

// Resolves the journal partition and this leader's next sequence number in it.
AsyncResult<> Journal::connect() {
  const metadata::Topic* topic = context_.shard.image->find_topic(protocol::schedule_state_topic);
  if (topic == nullptr || topic->partitions.empty()) {
    if (!source_.is_stopped() && !std::exchange(context_.is_creating_journal, true)) {
      co_await context_.create_topic(std::string(protocol::schedule_state_topic));
      context_.is_creating_journal = false;
    }
    co_return fail(ScheduleError{
        fmt::format("topic {} does not exist yet. It needs at least offsets.topic.replication.factor brokers; "
                    "on a single node, set that to 1",
                    protocol::schedule_state_topic)});
  }
  if (client_ && client_->topic_id() == topic->id) co_return result<void, ScheduleError>();
  const ScheduleProducer producer = source_.producer();
  const int32_t epoch = source_.leader_epoch();
  const size_t partitions = std::min<size_t>(topic->partitions.size(), delivery::journal_partitions);
  const ScheduleClient client(context_, producer, *topic, static_cast<int32_t>(producer.hash() % partitions));
  MOLDAU_CO_TRY(const auto position, co_await client.position());
  if (epoch >= ScheduleProducer::epochs_per_id) {  // a previous leader may have used the preceding producer id
    protocol::BatchBuilder fence({});
    fence.append(source_.now_ms(), encode(JournalKey{source_.topic_id(), source_.index(), claim_part}), std::nullopt);
    MOLDAU_CO_CHECK(co_await client.append(fence.finish(), producer.id(epoch - ScheduleProducer::epochs_per_id),
                                           ProducerEpoch(INT16_MAX), 0));
  }
  client_ = client;
  sequence_ = position && position->leader_epoch == epoch ? position->sequence : 0;
  unconfirmed_batch_.clear();
  needs_snapshot_ = true;
  co_return result<void, ScheduleError>();
}

// Builds a batch with one journal entry, followed by tombstones for obsolete parts.
Bytes Journal::make_batch(int64_t part, std::optional<ByteView> value) {
  protocol::BatchBuilder batch({});
  const int64_t now_ms = context_.shard.replicas.wall_clock_ms();
  batch.append(now_ms, encode(JournalKey{source_.topic_id(), source_.index(), part}), value);
  if (value) written_parts_.insert(part);
  while (!obsolete_keys_.empty() && batch.count() <= max_tombstones)
    batch.append(now_ms, encode(obsolete_keys_.extract(obsolete_keys_.begin()).value()), std::nullopt);
  return batch.finish();
}

// A batch whose append failed may still be written, and a different batch with the same sequence number would then be
// dropped as a duplicate. So the failed batch is retried first.
AsyncResult<int64_t> Journal::append(Bytes batch) {
  while (true) {
    // Confirm leadership too. The producer epoch alone does not fence a stale leader, because the journal partition
    // expires the state of idle producers.
    if (!source_.may_serve_as_leader())
      co_return fail(ScheduleError{"this broker cannot confirm that it is still the leader"});
    const bool is_retry = !unconfirmed_batch_.empty();
    if (!is_retry) unconfirmed_batch_.swap(batch);
    auto offset = co_await client_->append(unconfirmed_batch_, {source_.leader_epoch(), sequence_});
    if (!offset) {
      if (offset.error().code == ErrorCode::out_of_order_sequence_number) client_.reset();  // the journal lost entries
      co_return offset;
    }
    sequence_ = protocol::advance_sequence(sequence_, protocol::read_batch_header(unconfirmed_batch_).count);
    unconfirmed_batch_ = Bytes();
    if (!is_retry) co_return offset;
  }
}

AsyncResult<> Journal::write_head() {
  head_.metadata_offset = context_.shard.image->offset.value();
  MOLDAU_CO_CHECK(co_await append(make_batch(head_part_, encode(head_))));
  co_return result<void, ScheduleError>();
}

void Journal::begin_part() {
  parts_bytes_ += head_.done_offsets.encoded().size();
  head_.preceding_offset_count += static_cast<uint64_t>(std::exchange(head_.done_offsets, {}).count());
  ++head_part_;
}

// Writes the entire set of done offsets to new parts. The snapshot takes effect atomically when the last part is
// written with first_part set; until then, readers ignore the new parts.
AsyncResult<> Journal::write_snapshot() {
  const int64_t first_part = head_part_ + 1;
  int64_t part = first_part;
  JournalValue value{.metadata_offset = context_.shard.image->offset.value(),
                     .epoch_start = source_.epoch_start(),
                     .first_part = INT64_MAX};
  for (OffsetSet::Cursor range = done_offsets_.ranges();; ++part) {
    value.preceding_offset_count += static_cast<uint64_t>(std::exchange(value.done_offsets, {}).count());
    for (size_t count = 0; range && count < max_part_ranges; ++count, range.next()) value.done_offsets.add(*range);
    if (!range) break;
    MOLDAU_CO_CHECK(co_await append(make_batch(part, encode(value))));
  }
  value.first_part = first_part;
  value.target = head_.target;
  value.metadata_offset = context_.shard.image->offset.value();
  head_part_ = part;  // a failed append may still take effect, so a retry must not overwrite these parts
  MOLDAU_CO_CHECK(co_await append(make_batch(part, encode(value))));
  for (auto old = written_parts_.begin(); *old < first_part; old = written_parts_.erase(old))
    obsolete_keys_.insert({source_.topic_id(), source_.index(), *old});
  head_ = std::move(value);
  snapshot_bytes_ = done_offsets_.encoded().size();
  parts_bytes_ = 0;
  needs_snapshot_ = false;
  co_return result<void, ScheduleError>();
}

AsyncResult<> Journal::commit() {
  // Cancellations are recorded only in the journal, so rewrite the journal if its topic was deleted.
  if (client_ && context_.shard.image->find_topic(client_->topic_id()) == nullptr) {
    log_warning("{}: {} was deleted; recreating it and writing a snapshot", source_.name(), client_->name());
    client_.reset();
    has_changes_ = true;
  }
  if (!has_changes_) co_return result<void, ScheduleError>();
  MOLDAU_CO_CHECK(co_await connect());
  if (parts_bytes_ > 2 * snapshot_bytes_ + 16 * max_head_bytes || head_.done_offsets.encoded().size() > max_part_bytes)
    needs_snapshot_ = true;
  if (needs_snapshot_)
    MOLDAU_CO_CHECK(co_await write_snapshot());
  else
    MOLDAU_CO_CHECK(co_await write_head());
  if (head_.done_offsets.encoded().size() > max_head_bytes) begin_part();
  has_changes_ = !obsolete_keys_.empty();
  co_return result<void, ScheduleError>();
}

// --- reading ---

// Appends a claim record and reads the journal up to that record. The claim carries our producer epoch and so fences
// previous leaders, which could otherwise append entries after we have finished reading.
AsyncResult<> Journal::read(JournalReader::EntryCallback on_entry) {
  MOLDAU_CO_CHECK(co_await connect());
  MOLDAU_CO_TRY(const int64_t end, co_await append(make_batch(claim_part, std::nullopt)));
  JournalReader::Request request{*client_, source_.producer(), end, std::move(on_entry)};
  MOLDAU_CO_TRY(auto orphans, co_await context_.journal_reader.read(std::move(request)));
  obsolete_keys_.merge(orphans);
  co_return result<void, ScheduleError>();
}

AsyncResult<> Journal::load() {
  struct Part {
    OffsetSet done_offsets;
    int32_t leader_epoch;
  };
  std::map<int64_t, Part> parts;
  JournalValue head{.first_part = claim_part + 1};
  int64_t head_part = claim_part;
  std::map<int32_t, int64_t> epoch_starts;
  const auto on_entry = [&](int64_t part, std::optional<JournalValue> value, int32_t leader_epoch) {
    parts.erase(part);
    if (!value) return;
    epoch_starts[leader_epoch] = value->epoch_start;
    parts[part] = {std::exchange(value->done_offsets, {}), leader_epoch};
    if (value->first_part > part) return;  // not the last part of a snapshot
    head = std::move(*value);
    head_part = part;
  };
  MOLDAU_CO_CHECK(co_await read(on_entry));
  expectation_.reset();
  for (const auto& [leader_epoch, start] : epoch_starts) source_.record_previous_epoch(leader_epoch, start);
  const metadata::MetadataImage& image = *context_.shard.image;
  if (image.find_topic(head.target.topic_id) == nullptr && image.offset.value() < head.metadata_offset)
    co_return fail(ScheduleError{"this broker's metadata is older than the previous leader's"});
  uint64_t preceding_offset_count = 0;
  head_part_ = parts.empty() ? claim_part : parts.rbegin()->first;
  for (const auto& [part, entry] : parts) {
    written_parts_.insert(part);
    if (part < head.first_part || part > head_part) continue;
    done_offsets_.add(source_.untruncated_offsets(entry.done_offsets, entry.leader_epoch));
    if (part < head_part) preceding_offset_count += static_cast<uint64_t>(entry.done_offsets.count());
  }
  head_.target = std::move(head.target);
  // If the newest entry of a part is corrupt, we have read an older entry instead. Detect this by comparing the number
  // of offsets read with the number recorded in the newest part.
  const bool is_complete =
      preceding_offset_count == head.preceding_offset_count && (head_part == claim_part || parts.contains(head_part));
  if (!is_complete) {
    log_warning("{}: entries of {} are missing; reading the target to find out which records were delivered",
                source_.name(), client_->name());
    head_.target = {.topic_id = head_.target.topic_id};
  }
  is_loaded_ = true;
  co_return result<void, ScheduleError>();
}

AsyncResult<int64_t> Journal::roll_back(std::function<bool(const TargetProgress&)> is_lost) {
  MOLDAU_CO_CHECK(co_await commit());
  std::map<int32_t, OffsetSet> lost_by_epoch;
  TargetProgress previous;
  delivery::ProducerPosition position;  // after the last delivery that has survived
  int64_t scan_start_offset = 0;
  const auto on_entry = [&](int64_t, std::optional<JournalValue> value, int32_t) {
    if (!value || value->target.topic_id != head_.target.topic_id) return;
    if (!is_lost(value->target)) {
      lost_by_epoch.clear();
      position = value->target.position;
      scan_start_offset = value->target.delivered_end_offset;
    } else if (previous.position_after_intent() == value->target.position) {
      lost_by_epoch[previous.intent_leader_epoch].add(previous.intent_offsets);
    }
    previous = std::move(value->target);
  };
  expectation_ = context_.journal_reader.expect(source_.producer());
  const auto outcome = co_await read(on_entry);
  expectation_.reset();
  MOLDAU_CO_CHECK(outcome);
  OffsetSet lost;
  for (const auto& [leader_epoch, offsets] : lost_by_epoch)
    lost.add(source_.untruncated_offsets(offsets, leader_epoch));
  done_offsets_ = done_offsets_.without(lost);
  mutable_target_progress() = {
      .topic_id = head_.target.topic_id, .position = position, .scan_start_offset = scan_start_offset};
  needs_snapshot_ = true;
  co_return lost.count();
}

}  // namespace moldau::schedules
