// Housekeeper: keeps __remote_log_metadata small, and deletes the objects of segments and topics that are deleted.
// Owned by TieredStorage and used on shard 0.
#pragma once

#include "tiers/ownership.h"

namespace moldau::tiers {

class Housekeeper {
 public:
  Housekeeper(Context& context, MetadataTopic& metadata, Ownership& ownership)
      : context_(context), metadata_(metadata), ownership_(ownership) {}

  // Trims the metadata partitions that this broker leads, and notices deleted topics. Runs until the node stops.
  [[nodiscard]] runtime::task<void> run();

  struct Removals {
    std::vector<std::vector<RemoteSegmentPtr>> segments;          // each list is of one partition
    std::vector<std::pair<PartitionId, std::string>> partitions;  // of deleted topics, with the topic's name
    [[nodiscard]] bool is_empty() const { return segments.empty() && partitions.empty(); }
  };
  // For the backup coordinator: what the leaders have marked as deleted, and the partitions of topics that were deleted
  // some minutes ago or, with `is_purge`, at any time.
  [[nodiscard]] Removals plan_removals(const std::function<bool(const RemoteSegment&)>& is_needed, bool is_purge);
  [[nodiscard]] runtime::task<log_result<>> remove(Removals removals);

 private:
  runtime::task<log_result<>> trim(int32_t index);
  void notice_deleted_topics();
  [[nodiscard]] bool has_long_been_absent(const PartitionId& partition) const;
  runtime::task<log_result<>> remove_partition(PartitionId partition, std::string topic);

  Context& context_;
  MetadataTopic& metadata_;
  Ownership& ownership_;
  std::map<PartitionId, int64_t> absent_since_us_;  // when a current image first lacked the partition's topic
};

// Deletes the objects of segments of one partition, which are in the state deletion_started, and records that.
runtime::task<log_result<>> remove_marked_segments(Context& context, MetadataTopic& metadata,
                                                   std::vector<RemoteSegmentPtr> segments);

}  // namespace moldau::tiers
