// Kafka's small text files: the log directory checkpoints, the leader epoch checkpoint, and `partition.metadata`.
//
// A checkpoint consists of a version line ("0"), an entry count, and one line per entry. These functions only encode
// and decode; callers replace the files atomically (see runtime::write_file_atomically). Decoding is strict: a syntax
// error or a wrong entry count yields an error message.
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
inline constexpr std::string_view partition_metadata_file = "partition.metadata";

struct PartitionOffset {
  std::string topic;
  int32_t partition = 0;
  Offset offset;
  friend bool operator==(const PartitionOffset&, const PartitionOffset&) = default;
};

using CheckpointError = std::string;

[[nodiscard]] Bytes encode_partition_offsets(const std::vector<PartitionOffset>& entries);
[[nodiscard]] result<std::vector<PartitionOffset>, CheckpointError> decode_partition_offsets(ByteView text);

[[nodiscard]] Bytes encode_leader_epochs(const LeaderEpochs& epochs);
// An empty file decodes to an empty leader epoch history.
[[nodiscard]] result<LeaderEpochs, CheckpointError> decode_leader_epochs(ByteView text);

[[nodiscard]] Bytes encode_partition_metadata(Uuid topic_id);
[[nodiscard]] result<Uuid, CheckpointError> decode_partition_metadata(ByteView text);

}  // namespace moldau::storage
