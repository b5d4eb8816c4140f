// Kafka's small text files: the checkpoints of a log directory and of a partition, and `partition.metadata`.
//
// A checkpoint is a version line ("0"), a line with the number of entries, and one line for each. Pure text here; they
// are replaced as runtime::write_file_atomically does. Reading takes nothing on trust: what does not parse, or holds
// another number of entries than it says, is malformed and gives a sentence that says what is wrong.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/leader_epochs.h"
#include "base/result.h"
#include "base/uuid.h"

namespace moldau::storage {

inline constexpr std::string_view recovery_point_file = "recovery-point-offset-checkpoint";
inline constexpr std::string_view log_start_file = "log-start-offset-checkpoint";
inline constexpr std::string_view high_watermark_file = "replication-offset-checkpoint";
inline constexpr std::string_view cleaner_file = "cleaner-offset-checkpoint";
inline constexpr std::string_view leader_epoch_file = "leader-epoch-checkpoint";
inline constexpr std::string_view delivery_file = "delivery-checkpoint";  // no file of Kafka's
inline constexpr std::string_view partition_metadata_file = "partition.metadata";

struct PartitionOffset {
  std::string topic;
  int32_t partition = 0;
  Offset offset;
  friend bool operator==(const PartitionOffset&, const PartitionOffset&) = default;
};

// How far the records of a partition with delivery times have been delivered: none before `waiting_from` waits, as the
// records before `seen_to` show.
struct DeliveryProgress {
  Offset waiting_from;
  Offset seen_to;
  LeaderEpoch epoch;  // of the record before `seen_to`
  // Whether this log has these records: one with the same epoch at the same offset has the same records up to there.
  [[nodiscard]] bool holds_in(const LeaderEpochs& epochs, Offset log_end) const {
    return seen_to <= log_end && epochs.epoch_of(seen_to - 1) == epoch;
  }
  friend bool operator==(const DeliveryProgress&, const DeliveryProgress&) = default;
};

using Malformed = std::string;

[[nodiscard]] Bytes encode_partition_offsets(const std::vector<PartitionOffset>& entries);
[[nodiscard]] result<std::vector<PartitionOffset>, Malformed> decode_partition_offsets(ByteView text);

[[nodiscard]] Bytes encode_leader_epochs(const LeaderEpochs& epochs);
// An empty file is an empty history.
[[nodiscard]] result<LeaderEpochs, Malformed> decode_leader_epochs(ByteView text);

[[nodiscard]] Bytes encode_delivery_progress(const DeliveryProgress& progress);
[[nodiscard]] result<DeliveryProgress, Malformed> decode_delivery_progress(ByteView text);

[[nodiscard]] Bytes encode_partition_metadata(Uuid topic_id);
[[nodiscard]] result<Uuid, Malformed> decode_partition_metadata(ByteView text);

}  // namespace moldau::storage
