// LeaderValidator validates one batch that a leader appends (protocol/batch_validation). It copies the settings it
// needs, so a large batch can be validated on any thread while the log's mutex preserves the append order. Kafka:
// LogValidator.
#pragma once

#include <optional>

#include "protocol/batch_validation.h"
#include "storage/log/log_types.h"
#include "storage/producers/prepared_append.h"

namespace moldau::storage {

class LeaderValidator {
 public:
  using ValidationResult = result<protocol::ValidatedBatch, protocol::BatchRejection>;

  // Successful validation modifies `batch` in place.
  LeaderValidator(MutableByteView batch, const LeaderAppend& append, const LogConfig& config, Offset first_offset,
                  int64_t now_ms, size_t batch_memory_bytes);

  // Whether validation has to decompress or compress the batch.
  [[nodiscard]] bool uses_codec() const;

  // Validates the batch on the calling shard. Returns null and leaves the batch unchanged if the batch is so large that
  // validation would stall the shard.
  [[nodiscard]] std::optional<ValidationResult> validate_if_small() const;
  // Validates a batch of any size. Accesses only the batch, so it may run on any thread.
  [[nodiscard]] ValidationResult validate() const;
  // Prepares a validated batch for writing.
  void prepare_append(protocol::ValidatedBatch validated, PreparedAppend& prepared) const;

 private:
  [[nodiscard]] ValidationResult apply_records_check(ValidationResult validation) const;

  MutableByteView batch_;
  AppendOrigin origin_;
  protocol::ValidationSettings settings_;
  Offset first_offset_;
  LeaderEpoch epoch_;
  int64_t now_ms_;
  const protocol::RecordsCheck* records_check_;
};

}  // namespace moldau::storage
