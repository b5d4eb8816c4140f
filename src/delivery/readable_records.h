// What consumers read of batches whose records have delivery times.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "protocol/record_batch.h"

namespace moldau::delivery {

// The records of one batch that can be read now, or that cannot.
struct OffsetRun {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  bool is_readable = false;
  friend bool operator==(const OffsetRun&, const OffsetRun&) = default;
};

// Divides the offsets of a whole batch into runs, without gaps. A batch that cannot be parsed is readable: its reader
// will notice.
[[nodiscard]] std::vector<OffsetRun> readable_runs(ByteView batch, int64_t now_ms);

// Whether `records` hold a batch that readable_part() should look into off the shard.
[[nodiscard]] bool takes_long_to_read(ByteView records);

struct ReadablePart {
  std::optional<Bytes> bytes;  // null: everything can be read
  bool has_records = false;
  Offset end{0};  // of the records that were looked at
};
// Leaves out what cannot be read. `records` are consecutive batches, of which the last may be incomplete. If the last
// records are left out, a control batch in their place leads readers on to the end.
[[nodiscard]] ReadablePart readable_part(ByteView records, int64_t now_ms);

}  // namespace moldau::delivery
