#include "storage/leader_check.h"

#include "base/assert.h"
#include "protocol/delivery_marks.h"

namespace moldau::storage {

namespace {

protocol::ValidationSettings settings_of(const LogConfig& config) {
  protocol::ValidationSettings settings;
  settings.max_message_bytes = config.max_message_bytes;
  settings.max_decompressed_message_bytes = config.max_decompressed_message_bytes;
  settings.timestamp_type = config.timestamp_type;
  settings.timestamp_before_max_ms = config.timestamp_before_max_ms;
  settings.timestamp_after_max_ms = config.timestamp_after_max_ms;
  settings.is_compacted = config.is_compacted;
  settings.codec = config.codec;
  if (config.codec) settings.codec_level = config.level_of(*config.codec);
  return settings;
}

}  // namespace

LeaderCheck::LeaderCheck(MutableByteView batch, const LeaderAppend& append, const LogConfig& config,
                         Offset first_offset, int64_t clock_ms, size_t batch_memory_bytes)
    : batch_(batch),
      origin_(append.origin),
      settings_(settings_of(config)),
      first_offset_(first_offset),
      epoch_(append.leader_epoch),
      clock_ms_(clock_ms),
      delivery_marks_(
          config.has_delivery_times && batch.size() >= protocol::record_batch_header_bytes
              ? static_cast<int16_t>(protocol::read_batch_header(batch).attributes & protocol::delivery_marks)
              : int16_t{0}) {
  settings_.batch_memory_bytes = batch_memory_bytes;
  // The copy of a record that has waited is a little larger than the record.
  if (origin_ == AppendOrigin::coordinator && (delivery_marks_ & protocol::delivered_bit) != 0)
    settings_.max_decompressed_message_bytes = INT32_MAX;
}

bool LeaderCheck::uses_codec() const {
  return protocol::read_batch_header(batch_).codec() != protocol::Codec::none ||
         settings_.codec.value_or(protocol::Codec::none) != protocol::Codec::none;
}

std::optional<LeaderCheck::Verdict> LeaderCheck::check_if_small() const {
  return protocol::validate_small_batch(batch_, origin_, settings_, first_offset_, epoch_, clock_ms_);
}

LeaderCheck::Verdict LeaderCheck::check() const {
  return protocol::validate_batch(batch_, origin_, settings_, first_offset_, epoch_, clock_ms_);
}

void LeaderCheck::take(protocol::ValidatedBatch valid, PreparedAppend& prepared) const {
  MutableByteView bytes = batch_;
  if (valid.rewritten) {
    prepared.rewritten = std::move(*valid.rewritten);
    bytes = prepared.rewritten;
  }
  if (delivery_marks_ != 0) protocol::patch_delivery_marks(bytes, delivery_marks_);
  prepared.bytes = bytes;
  prepared.single = protocol::read_batch_header(bytes);
  prepared.batches = std::span(&prepared.single, 1);
  prepared.first_offset = prepared.single.base_offset;
  prepared.last_offset = prepared.single.last_offset();
  prepared.max_timestamp_ms = prepared.single.max_timestamp_ms;
  if (settings_.timestamp_type == protocol::TimestampType::log_append_time)
    prepared.log_append_time_ms = prepared.single.max_timestamp_ms;
}

}  // namespace moldau::storage
