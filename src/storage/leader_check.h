// LeaderCheck: the check of one batch that a leader appends (protocol/batch_validation). It copies the settings it
// needs, so a large batch can be checked on any thread while the log's mutex keeps the batch's place.
#pragma once

#include <optional>

#include "protocol/batch_validation.h"
#include "storage/log_types.h"
#include "storage/prepared_append.h"

namespace moldau::storage {

class LeaderCheck {
 public:
  using Verdict = result<protocol::ValidatedBatch, protocol::BatchRejection>;

  // `batch` is changed in place by a check that passes.
  LeaderCheck(MutableByteView batch, const LeaderAppend& append, const LogConfig& config, Offset first_offset,
              int64_t clock_ms, size_t batch_memory_bytes);

  // Whether the check decompresses or compresses.
  [[nodiscard]] bool uses_codec() const;

  // Null, with nothing changed, if the check would hold up the shard.
  [[nodiscard]] std::optional<Verdict> check_if_small() const;
  // Touches nothing but the batch.
  [[nodiscard]] Verdict check() const;
  // Prepares a batch that passed for writing.
  void take(protocol::ValidatedBatch valid, PreparedAppend& prepared) const;

 private:
  [[nodiscard]] Verdict with_records_check(Verdict verdict) const;

  MutableByteView batch_;
  AppendOrigin origin_;
  protocol::ValidationSettings settings_;
  Offset first_offset_;
  LeaderEpoch epoch_;
  int64_t clock_ms_;
  const protocol::RecordsCheck* records_check_;
};

}  // namespace moldau::storage
