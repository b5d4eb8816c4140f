// History: the operations of all clients and their results, which the checker examines.
//
// The workload of a simulation fills it, or a test against a real cluster could. Each value is unique in the whole
// history. All times come from one clock that the processes share.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace moldau::sim {

using Partition = std::string;  // "topic-0"
using Value = uint64_t;

enum class Outcome : uint8_t {
  ok,    // it happened
  fail,  // it certainly did not happen
  info,  // unknown: a timeout, a broken connection, or an error that can follow a successful write
};

struct Sent {
  Partition partition;
  Value value = 0;
  std::optional<int64_t> offset;     // from the acknowledgement
  int64_t timestamp_ms = -1;         // of the record
  std::optional<Value> source = {};  // the value from which the operation's group made this one
};

struct Read {
  Partition partition;
  int64_t offset = 0;
  Value value = 0;
  int64_t timestamp_ms = -1;
};

// One request, batch or transaction of one client: all that it sent takes effect, or nothing does. Operations of one
// process do not overlap.
struct Operation {
  int process = 0;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  Outcome outcome = Outcome::ok;
  std::vector<Sent> sent;
  std::vector<Read> read;  // in the order of arrival
  // Partitions whose position changed before this operation, by a seek, an assignment or a rebalance.
  std::set<Partition> repositioned;
  std::string group = {};  // the consumer's group; empty: none
};

// The high watermark and last stable offset in one response.
struct Watermarks {
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  // Who said so. A new leader may not know yet all that the last one had committed, so only watermarks of the same
  // process never go back.
  int64_t server = 0;
};

// The log start offset in one response. Records below it were removed, but a power cut may bring them back.
struct LogStart {
  Partition partition;
  int64_t completed_us = 0;
  int64_t offset = 0;
  int64_t told_ms = 0;  // the client's wall clock at that time
};

// The result of a lookup by time: the first record at or after `timestamp_ms`, or -1 if there is none.
struct TimeLookup {
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t timestamp_ms = 0;
  int64_t found_offset = -1;
  int64_t told_ms = 0;  // the client's wall clock at that time
};

// A member received its assignment for a generation of its group, or its epoch in a consumer group (KIP-848).
struct Membership {
  std::string group;
  std::string identity;  // the instance id of a static member, else the member id
  int generation = 0;
  int64_t asked_us = 0;  // when the request was sent that brought the assignment
  int64_t learned_us = 0;
  // When the last heartbeat was sent that the coordinator accepted from this member, and after which it still owned all
  // of the partitions; 0: unknown.
  int64_t held_until_us = 0;
  std::set<Partition> partitions;
};

struct Commit {
  std::string group;
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  Outcome outcome = Outcome::ok;
  int generation = -1;              // -1: committed without being a member
  int64_t offset = 0;               // the next one to process
  int64_t processed = 0;            // end of the offsets that this member has processed, or its initial position
  std::string member = {};          // its identity
  int64_t assigned_us = INT64_MAX;  // when it learned of the assignment to which it refers
};

// A committed offset that the group's coordinator returned.
struct CommittedOffset {
  std::string group;
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t offset = -1;  // -1: none
};

inline constexpr int64_t share_lock_ms = 1000;
inline constexpr int share_delivery_limit = 10;

// A member of the share group got a record.
struct ShareDelivery {
  Partition partition;
  int64_t offset = 0;
  Value value = 0;
  int delivery_count = 0;
  std::string member;
  int64_t asked_us = 0;
  int64_t got_us = 0;
  int64_t held_until_us = 0;  // it had the lock until then at least, unless the partition's leader changed
};
// It said what became of the record.
struct ShareAnswer {
  Partition partition;
  int64_t offset = 0;
  bool ends = true;  // accepted or rejected, not released
  int64_t invoked_us = 0;
  int64_t stored_us = INT64_MAX;  // when it learned that the answer was stored
};

struct History {
  std::vector<Operation> operations;
  std::vector<Watermarks> watermarks;
  std::vector<LogStart> log_starts;
  std::vector<Commit> commits;
  std::vector<CommittedOffset> committed;
  std::vector<TimeLookup> lookups;
  std::vector<Membership> memberships;
  // Groups in which members go from epoch to epoch one by one, and that may begin anew with epoch 1.
  std::set<std::string> groups_with_epochs;
  bool has_share_group = false;
  std::vector<ShareDelivery> share_deliveries;
  std::vector<ShareAnswer> share_answers;
  std::set<Partition> shared_partitions;  // that the share group has read to the end
  int share_keys = 0;                     // the share group reads in the order of so many keys; 0: in any order
  std::map<Value, int> keys;              // of the records that have one
  // The clients use transactions and read committed data.
  bool has_transactions = false;
  // For this long, a leader that was replaced may go on to answer with what it knows.
  int64_t stale_us = 0;
  // The topic's retention settings; -1: unlimited.
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  // Replicas have started at these offsets, because the leader had deleted what lies below. No request tells one the
  // producers of those records, so as a leader it cannot recognize their retries.
  std::map<Partition, std::set<int64_t>> replicated_from;
  // A read of a whole partition, from the log start offset to the end, after all other operations. Records that are
  // missing here are lost, unless they are below the log start offset.
  struct FinalRead {
    Partition partition;
    int64_t log_start_offset = 0;
    std::vector<Read> read;
    int64_t size_bytes = -1;  // of the log; -1: unknown
  };
  std::vector<FinalRead> final_reads;
};

}  // namespace moldau::sim
