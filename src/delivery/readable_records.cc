#include "delivery/readable_records.h"

#include "delivery/record_times.h"
#include "protocol/batch_builder.h"
#include "protocol/transaction_marker.h"

namespace moldau::delivery {

using protocol::BatchCursor;
using protocol::Record;
using protocol::RecordBatchHeader;

namespace {

bool is_marked(const RecordBatchHeader& header) { return (header.attributes & protocol::delivery_marks) != 0; }

bool is_readable(const RecordBatchHeader& header, const Record& record, int64_t now_ms) {
  const RecordTimes times = read_times(record).value_or(RecordTimes{});
  if (is_held_back(header.attributes, times)) return false;
  return times.expiry_ms(record.timestamp_ms) > now_ms;
}

// The batch without its unreadable records, but with the same offsets, producer and transaction.
Bytes rewrite(ByteView batch, int64_t now_ms) {
  const RecordBatchHeader header = protocol::read_batch_header(batch);
  protocol::BatchBuilder kept({.codec = header.codec().value_or(protocol::Codec::none),
                               .base_offset = header.base_offset,
                               .leader_epoch = header.leader_epoch,
                               .timestamp_type = header.timestamp_type(),
                               .log_append_time_ms = header.max_timestamp_ms,
                               .producer_id = header.producer_id,
                               .producer_epoch = header.producer_epoch,
                               .base_sequence = header.base_sequence,
                               .is_transactional = header.is_transactional()});
  protocol::RecordIterator records(batch);
  for (auto record = records.next(); record && *record != nullptr; record = records.next())
    if (is_readable(header, **record, now_ms)) kept.copy(**record);
  Bytes bytes = kept.finish();
  RecordBatchHeader rewritten = protocol::read_batch_header(bytes);
  rewritten.last_offset_delta = header.last_offset_delta;
  protocol::write_batch_header(bytes, rewritten);
  rewritten.crc = protocol::batch_crc(bytes);
  protocol::write_batch_header(bytes, rewritten);
  return bytes;
}

// A control batch, because every client skips the marker of a transaction that it does not know.
void append_skipped(Bytes& to, Offset first, const RecordBatchHeader& last) {
  const Bytes marker = protocol::marker_batch({.producer_id = no_producer_id, .producer_epoch = no_producer_epoch}, 0);
  protocol::RecordIterator records(marker);
  const Record& record = **records.next();
  protocol::BatchBuilder batch(
      {.base_offset = first, .leader_epoch = last.leader_epoch, .is_transactional = true, .is_control = true});
  batch.append_at(last.last_offset(), last.max_timestamp_ms, record.key, record.value);
  const Bytes bytes = batch.finish();
  to.insert(to.end(), bytes.begin(), bytes.end());
}

}  // namespace

std::vector<OffsetRun> readable_runs(ByteView batch, int64_t now_ms) {
  const RecordBatchHeader header = protocol::read_batch_header(batch);
  const int64_t first = header.base_offset.value();
  const int64_t last = header.last_offset().value();
  if (!is_marked(header)) return {{first, last, true}};
  std::vector<OffsetRun> runs;
  const auto add = [&](int64_t from, int64_t to, bool is_readable) {
    if (from > to) return;
    if (!runs.empty() && runs.back().is_readable == is_readable)
      runs.back().last_offset = to;
    else
      runs.push_back({from, to, is_readable});
  };
  int64_t next = first;
  protocol::RecordIterator records(batch);
  while (true) {
    const auto record = records.next();
    if (!record) return {{first, last, true}};
    if (*record == nullptr) break;
    const int64_t offset = (*record)->offset.value();
    if (offset < next || offset > last) return {{first, last, true}};  // as for any other damage
    add(next, offset - 1, false);
    add(offset, offset, is_readable(header, **record, now_ms));
    next = offset + 1;
  }
  add(next, last, false);
  return runs;
}

bool takes_long_to_read(ByteView records) {
  BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
    if ((*batch)->magic == 2 && is_marked(protocol::read_batch_header((*batch)->bytes)) && takes_long((*batch)->bytes))
      return true;
  return false;
}

ReadablePart readable_part(ByteView records, int64_t now_ms) {
  ReadablePart part;
  Bytes kept;
  bool has_changed = false;
  std::optional<Offset> left_out_from;  // since the last batch that was kept
  RecordBatchHeader last_left_out;
  BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const ByteView bytes = (*batch)->bytes;
    if ((*batch)->magic < 2) {
      kept.insert(kept.end(), bytes.begin(), bytes.end());
      part.has_records = true;
      continue;
    }
    const RecordBatchHeader header = protocol::read_batch_header(bytes);
    part.end = header.next_offset();
    const std::vector<OffsetRun> runs = readable_runs(bytes, now_ms);
    const bool has_readable = runs.size() > 1 || runs.front().is_readable;
    has_changed = has_changed || runs.size() > 1 || !has_readable;
    if (!has_readable) {
      if (!left_out_from) left_out_from = header.base_offset;
      last_left_out = header;
      continue;
    }
    left_out_from.reset();
    part.has_records = part.has_records || !header.is_control();
    if (runs.size() == 1) {
      kept.insert(kept.end(), bytes.begin(), bytes.end());
    } else {
      const Bytes rewritten = rewrite(bytes, now_ms);
      kept.insert(kept.end(), rewritten.begin(), rewritten.end());
    }
  }
  if (!has_changed) return part;
  if (left_out_from) append_skipped(kept, *left_out_from, last_left_out);
  part.bytes = std::move(kept);
  return part;
}

}  // namespace moldau::delivery
