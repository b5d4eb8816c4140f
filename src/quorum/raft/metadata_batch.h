// Reads and writes batches of the metadata log and its snapshots: uncompressed v2 batches without producer information.
// Data records have a null key. A control record's key is an int16 version (0) and an int16 type, and its value is an
// encoded message.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "protocol/messages/kraft_version_record.h"
#include "protocol/messages/leader_change_message.h"
#include "protocol/messages/snapshot_footer_record.h"
#include "protocol/messages/snapshot_header_record.h"
#include "protocol/messages/voters_record.h"

namespace moldau::raft {

using ControlRecord =
    std::variant<protocol::LeaderChangeMessage, protocol::SnapshotHeaderRecord, protocol::SnapshotFooterRecord,
                 protocol::KRaftVersionRecord, protocol::VotersRecord>;

struct MetadataBatch {
  Offset base_offset{0};
  LeaderEpoch epoch{0};
  int64_t timestamp_ms = 0;            // the batch's max timestamp
  std::vector<Bytes> data;             // record values of a data batch
  std::vector<ControlRecord> control;  // records of a control batch, without unknown types
  bool is_control = false;
  int32_t record_count = 0;
  uint32_t size_bytes = 0;

  [[nodiscard]] Offset next_offset() const { return base_offset + record_count; }
};

[[nodiscard]] Bytes write_data_batch(Offset base_offset, LeaderEpoch epoch, int64_t timestamp_ms,
                                     std::span<const Bytes> values);
[[nodiscard]] Bytes write_control_batch(Offset base_offset, LeaderEpoch epoch, int64_t timestamp_ms,
                                        std::span<const ControlRecord> records);

struct ParsedBatches {
  std::vector<MetadataBatch> batches;
  size_t valid_bytes = 0;  // size of all complete batches; excludes a partial batch at the end of the input
};
// Reads all complete batches in `bytes`. If a batch is corrupt (length, CRC or records), the error gives its position.
[[nodiscard]] result<ParsedBatches, std::string> read_batches(ByteView bytes);

}  // namespace moldau::raft
