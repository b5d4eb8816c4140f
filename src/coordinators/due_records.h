// DueRecords: reads single records of a partition, wherever they are.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "delivery/waiting_records.h"
#include "protocol/record_batch.h"
#include "replicas/partition.h"

namespace moldau::coordinators {

class DueRecords {
 public:
  explicit DueRecords(replicas::Partition& partition) : partition_(partition) {}

  // The records, in the order in which they are given, without those that are no longer there. Reads each batch once.
  // They stay valid until the next call. MESSAGE_TOO_LARGE if several take more than a few megabytes: ask for fewer.
  [[nodiscard]] runtime::task<result<std::vector<protocol::Record>, protocol::ErrorCode>> read(
      std::span<const delivery::WaitingRecord> wanted);
  // With which the last record was compressed.
  [[nodiscard]] protocol::Codec codec() const { return codec_; }
  // Of all records that the last call has read.
  [[nodiscard]] size_t size_bytes() const { return contents_.size(); }

 private:
  [[nodiscard]] const protocol::Record* find(Offset offset);
  [[nodiscard]] runtime::task<protocol::ErrorCode> load(Offset offset);

  replicas::Partition& partition_;
  Bytes contents_;  // keys, values and headers
  protocol::Codec codec_ = protocol::Codec::none;
  // The part of the log at hand.
  Bytes bytes_;
  Offset next_{0};  // the records before it are used up
  Offset end_{0};
  std::optional<protocol::BatchCursor> cursor_;
  std::optional<protocol::RecordIterator> records_;
};

}  // namespace moldau::coordinators
