// The key of a record in a control batch: a version and a type, both int16. The values are generated messages:
// EndTxnMarker, LeaderChangeMessage, SnapshotHeaderRecord, SnapshotFooterRecord, KRaftVersionRecord, VotersRecord.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace moldau::protocol {

enum class ControlRecordType : int16_t {
  abort = 0,
  commit = 1,
  leader_change = 2,
  snapshot_header = 3,
  snapshot_footer = 4,
  kraft_version = 5,
  kraft_voters = 6,
  unknown = -1,  // a type from a later release; readers skip such records
};

inline constexpr size_t control_key_bytes = 4;

// Parses the type from a control record key. Returns null if the key is too short. Later key versions may append
// fields, so bytes after the first four are ignored.
[[nodiscard]] inline std::optional<ControlRecordType> control_record_type(ByteView key) {
  if (key.size() < control_key_bytes) return std::nullopt;
  const auto type = load_be<int16_t>(key.data() + 2);
  return type < 0 || type > 6 ? ControlRecordType::unknown : static_cast<ControlRecordType>(type);
}

}  // namespace moldau::protocol
