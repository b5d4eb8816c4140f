// Checks a running cluster's store against __remote_log_metadata and the partitions' offsets, as a client. Call on the
// shard that owns the Cluster.
#pragma once

#include "client/cluster.h"
#include "tiers/verify/findings.h"

namespace moldau::tiers {

struct VerifyOptions {
  std::vector<std::string> topics;  // empty: all, and the store as a whole
  std::optional<int64_t> at_ms;     // which restore point to check; null: the newest
  bool is_deep = false;             // download and check every byte
  bool should_repair = false;       // write the records of complete segments that have none
  std::function<void(size_t objects, size_t total)> on_progress = [](size_t, size_t) {};
};

struct VerifiedTopic {
  size_t segments = 0;
  uint64_t segment_bytes = 0;
  uint64_t packed_bytes = 0;
  int64_t pending_offsets = 0;  // committed, but not in the restore point
  bool is_backed_up = true;
};

struct Verification {
  std::string owner;      // a cluster id; empty if there is none
  int64_t point_ms = -1;  // of the restore point that was checked; -1 if there is none
  std::map<std::string, VerifiedTopic> topics;
  std::vector<Finding> findings;
  size_t repaired_segments = 0;
};

// Never writes to the store.
runtime::task<client::client_result<Verification>> verify_store(client::Cluster& cluster, objects::StorePtr store,
                                                                VerifyOptions options);

}  // namespace moldau::tiers
