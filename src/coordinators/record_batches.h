// Encodes a coordinator's records as a record batch.
#pragma once

#include <vector>

#include "protocol/batch_builder.h"
#include "protocol/record_codec.h"

namespace moldau::coordinators {

// Returns an empty buffer if any record could not be encoded; CoordinatorAppender then fails the append.
template <class Record>
[[nodiscard]] Bytes batch_of_records(const std::vector<Record>& records, int64_t now_ms,
                                     const protocol::BatchOptions& options = {}) {
  protocol::BatchBuilder builder(options);
  for (const Record& record : records) {
    if (!protocol::is_encoded(record)) return {};
    builder.append(now_ms, ByteView(record.key), record.value ? std::optional<ByteView>(*record.value) : std::nullopt);
  }
  return builder.finish();
}

}  // namespace moldau::coordinators
