// Housekeeper: the duties of the leader of a partition of __remote_log_metadata. It keeps that partition small, and
// deletes the objects of deleted topics. Owned by TieredStorage and used on shard 0.
#pragma once

#include "tiers/ownership.h"

namespace moldau::tiers {

class Housekeeper {
 public:
  Housekeeper(Context& context, MetadataTopic& metadata, Ownership& ownership)
      : context_(context), metadata_(metadata), ownership_(ownership) {}

  // Runs until the node stops.
  [[nodiscard]] runtime::task<void> run();

 private:
  runtime::task<log_result<>> trim(int32_t index);
  runtime::task<log_result<>> remove_deleted_topics();
  runtime::task<log_result<>> remove_partition(PartitionId partition, std::string topic);

  Context& context_;
  MetadataTopic& metadata_;
  Ownership& ownership_;
  std::map<PartitionId, int64_t> absent_since_us_;  // when a current image first lacked the partition's topic
};

}  // namespace moldau::tiers
