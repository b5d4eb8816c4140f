// TierAuditor: checks throughout a tiered run that no acknowledged record is deleted before it has expired, and that no
// object is overwritten. It reads the disks and the bucket itself, and uses no code of tiered storage.
//
// A record must be on some disk or in the store. It must be in the store once any broker's first segment starts after
// it, and it must not be below a log start offset that a client has seen. Owned by the scenario; must stay alive for
// the whole run. It draws no random numbers.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "workload.h"

namespace moldau::sim {

class TierAuditor {
 public:
  // From now on, audits periodically and before each change of the bucket. `faulty_node` may be null; that broker may
  // lose its first segments to corruption.
  TierAuditor(Workload& workload, const Server* faulty_node);
  TierAuditor(const TierAuditor&) = delete;

  // Adds the first violation of the run to the workload.
  void audit();

 private:
  // The values in a segment file or object, as of the given size and modification time.
  struct Contents {
    size_t size_bytes = 0;
    int64_t modified_ms = -1;
    uint32_t crc = 0;  // of an object
    std::vector<Value> values;
  };
  struct Log {
    std::map<int64_t, size_t> batch_bytes;  // of every batch ever seen, by base offset
    size_t max_segment_bytes = 0;
    int64_t observed_start = 0;            // the highest log start offset that a client has seen
    int64_t local_start = 0;               // the highest among the brokers
    int64_t first_offset_within_size = 0;  // retention.bytes may delete earlier records
  };
  enum Place : uint8_t { on_disk = 1, in_store = 2 };

  void audit_periodically();
  void report(std::string violation);
  void read_values(const Partition& partition, ByteView segment, Contents& contents);
  void mark(const Contents& contents, Place place);
  void scan_store();
  void scan_disks(const Partition& partition);
  [[nodiscard]] int64_t first_offset_within_size(const Log& log) const;
  void check(const SentRecord& record);

  Workload& workload_;
  const Server* faulty_node_;
  std::map<std::string, Contents> objects_;  // by key, including deleted ones
  std::map<runtime::simulated::InodePtr, Contents> files_;
  std::map<Partition, Log> logs_;  // of the main topic
  std::vector<uint8_t> places_;    // by value
  size_t log_starts_seen_ = 0;
  bool has_reported_ = false;
};

}  // namespace moldau::sim
