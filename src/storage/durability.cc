#include "storage/durability.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage {

void Durability::open_at(Offset recovery_point, Offset durable_end, int64_t now_ms) {
  MOLDAU_ASSERT(recovery_point <= durable_end);
  recovery_point_ = recovery_point;
  synced_end_ = durable_end_ = durable_end;
  last_flush_ms_ = now_ms;
}

void Durability::on_commit(Offset end) { durable_end_ = std::max(durable_end_, end); }

void Durability::on_sync(Offset end) {
  synced_end_ = std::max(synced_end_, end);
  on_commit(end);
}

void Durability::on_flush(Offset end, int64_t now_ms) {
  MOLDAU_ASSERT_MSG(end >= recovery_point_, "a flush must not move the recovery point backward");
  on_sync(end);
  // Startup derives the log end offset from the last record. A recovery point in the offset gap left by a mid-batch
  // truncation would then exceed the log end offset and be mistaken for data loss.
  recovery_point_ = end == truncation_gap_.to ? truncation_gap_.from : end;
  last_flush_ms_ = now_ms;
}

void Durability::on_truncation(Offset end, Offset records_end) {
  MOLDAU_ASSERT(records_end <= end);
  truncation_gap_ = {records_end, end};
  recovery_point_ = std::min(recovery_point_, records_end);
  synced_end_ = std::min(synced_end_, records_end);
  durable_end_ = std::min(durable_end_, records_end);
}

void Durability::on_removal(Offset offset) {
  if (offset > synced_end_) removed_below_ = offset;
}

}  // namespace moldau::storage
