#include "storage/log/leader_validator.h"

#include "base/assert.h"

namespace moldau::storage {

namespace {

protocol::ValidationSettings validation_settings_of(const LogConfig& config) {
  protocol::ValidationSettings settings;
  settings.max_message_bytes = config.max_message_bytes;
  settings.max_decompressed_message_bytes = config.max_decompressed_message_bytes;
  settings.timestamp_type = config.timestamp_type;
  settings.timestamp_before_max_ms = config.timestamp_before_max_ms;
  settings.timestamp_after_max_ms = config.timestamp_after_max_ms;
  settings.is_compacted = config.is_compacted;
  settings.codec = config.codec;
  if (config.codec) settings.codec_level = config.compression_level(*config.codec);
  return settings;
}

}  // namespace

LeaderValidator::LeaderValidator(MutableByteView batch, const LeaderAppend& append, const LogConfig& config,
                                 Offset first_offset, int64_t now_ms, size_t batch_memory_bytes)
    : batch_(batch),
      origin_(append.origin),
      settings_(validation_settings_of(config)),
      first_offset_(first_offset),
      epoch_(append.leader_epoch),
      now_ms_(now_ms),
      records_check_(append.records_check) {
  settings_.batch_memory_bytes = batch_memory_bytes;
}

bool LeaderValidator::uses_codec() const {
  return protocol::read_batch_header(batch_).codec() != protocol::Codec::none ||
         settings_.codec.value_or(protocol::Codec::none) != protocol::Codec::none;
}

std::optional<LeaderValidator::ValidationResult> LeaderValidator::validate_if_small() const {
  auto validation = protocol::validate_small_batch(batch_, origin_, settings_, first_offset_, epoch_, now_ms_);
  if (validation && records_check_ != nullptr) validation = apply_records_check(std::move(*validation));
  return validation;
}

LeaderValidator::ValidationResult LeaderValidator::validate() const {
  return apply_records_check(protocol::validate_batch(batch_, origin_, settings_, first_offset_, epoch_, now_ms_));
}

LeaderValidator::ValidationResult LeaderValidator::apply_records_check(ValidationResult validation) const {
  if (validation && records_check_ != nullptr)
    MOLDAU_CHECK((*records_check_)(validation->rewritten ? ByteView(*validation->rewritten) : ByteView(batch_)));
  return validation;
}

void LeaderValidator::prepare_append(protocol::ValidatedBatch validated, PreparedAppend& prepared) const {
  MutableByteView bytes = batch_;
  if (validated.rewritten) {
    prepared.rewritten = std::move(*validated.rewritten);
    bytes = prepared.rewritten;
  }
  prepared.bytes = bytes;
  prepared.single_header = protocol::read_batch_header(bytes);
  prepared.batches = std::span(&prepared.single_header, 1);
  prepared.first_offset = prepared.single_header.base_offset;
  prepared.last_offset = prepared.single_header.last_offset();
  prepared.max_timestamp_ms = prepared.single_header.max_timestamp_ms;
  if (settings_.timestamp_type == protocol::TimestampType::log_append_time)
    prepared.log_append_time_ms = prepared.single_header.max_timestamp_ms;
}

}  // namespace moldau::storage
