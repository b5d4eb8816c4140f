// History: the operations of all clients and their results, which the checker examines.
//
// The history is recorded by a simulation's workload, but could equally come from a test against a real cluster. Each
// record value is unique across the history. All times come from one clock that the processes share.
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
  ok,    // the operation took effect
  fail,  // the operation definitely did not take effect
  info,  // unknown: a timeout, a broken connection, or an error that can follow a successful write
};

struct SentRecord {
  Partition partition;
  Value value = 0;
  std::optional<int64_t> offset;     // from the produce response, if one was received
  int64_t timestamp_ms = -1;         // record timestamp
  std::optional<Value> source = {};  // the input value from which this one was derived
};

struct ConsumedRecord {
  Partition partition;
  int64_t offset = 0;
  Value value = 0;
  int64_t timestamp_ms = -1;
};

// One request, batch or transaction of one client. Its writes take effect atomically. Operations of one process do not
// overlap.
struct Operation {
  int process = 0;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  Outcome outcome = Outcome::ok;
  std::vector<SentRecord> sent;
  std::vector<ConsumedRecord> read;  // in the order of arrival
  // Partitions whose position changed before this operation, by a seek, an assignment or a rebalance.
  std::set<Partition> repositioned;
  std::string group = {};  // the consumer's group, if any
};

// The high watermark and last stable offset in one response.
struct Watermarks {
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  // The responding replica; a restart or a reassignment creates a new one. A new leader's high watermark may lag the
  // previous leader's, so watermarks are monotonic only within one replica.
  int64_t replica_incarnation = 0;
  // A crash may revert it. So it is no lower bound for later last stable offsets, although it limits this one.
  int64_t log_start_offset = -1;
};

// The log start offset in one response. Records below that offset were deleted, but a power loss may undo the deletion.
struct LogStart {
  Partition partition;
  int64_t completed_us = 0;
  int64_t offset = 0;
  int64_t wall_clock_ms = 0;  // the client's wall clock when the response arrived
};

// The result of a timestamp lookup: the first record at or after `timestamp_ms`, or -1 if there is none.
struct TimeLookup {
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t timestamp_ms = 0;
  int64_t found_offset = -1;
  int64_t wall_clock_ms = 0;  // the client's wall clock when the response arrived
};

// An assignment that a member received. `generation` is the generation id in a classic group, and the member epoch in a
// consumer group (KIP-848).
struct Membership {
  std::string group;
  std::string identity;  // the instance id of a static member, else the member id
  int generation = 0;
  int64_t requested_us = 0;  // send time of the request that returned the assignment
  int64_t assigned_us = 0;
  // Send time of the last successful heartbeat after which this member still owned all of these partitions; 0 if
  // unknown.
  int64_t held_until_us = 0;
  std::set<Partition> partitions;
};

struct Commit {
  std::string group;
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  Outcome outcome = Outcome::ok;
  int generation = -1;              // -1 for a non-member commit
  int64_t offset = 0;               // the next offset to process
  int64_t processed_offset = 0;     // offset after the last record processed, or the initial position
  std::string member = {};          // see Membership::identity
  int64_t assigned_us = INT64_MAX;  // when the member received the corresponding assignment
};

// A committed offset that the group's coordinator returned.
struct CommittedOffset {
  std::string group;
  Partition partition;
  int64_t invoked_us = 0;
  int64_t completed_us = 0;
  int64_t offset = -1;  // -1 if no offset is committed
};

inline constexpr int64_t share_lock_ms = 1000;
inline constexpr int share_delivery_limit = 10;

// A record delivered to a share group member.
struct ShareDelivery {
  Partition partition;
  int64_t offset = 0;
  Value value = 0;
  int delivery_count = 0;
  std::string member;
  int64_t requested_us = 0;
  int64_t received_us = 0;
  int64_t held_until_us = 0;  // the lock was held at least until then, unless the leader changed
};
// A member's acknowledgment of a record.
struct ShareAcknowledgement {
  Partition partition;
  int64_t offset = 0;
  bool is_terminal = true;  // accepted or rejected, not released
  int64_t invoked_us = 0;
  int64_t confirmed_us = INT64_MAX;  // when the broker confirmed the acknowledgment
};

struct History {
  std::vector<Operation> operations;
  std::vector<Watermarks> watermarks;
  std::vector<LogStart> log_starts;
  std::vector<Commit> commits;
  std::vector<CommittedOffset> fetched_offsets;
  std::vector<TimeLookup> lookups;
  std::vector<Membership> memberships;
  // Groups whose members advance their epochs independently, and which may be recreated with epoch 1.
  std::set<std::string> groups_with_member_epochs;
  bool has_share_group = false;
  std::vector<ShareDelivery> share_deliveries;
  std::vector<ShareAcknowledgement> share_acknowledgements;
  std::set<Partition> drained_share_partitions;  // partitions that the share group has fully consumed
  int share_keys = 0;                            // number of keys for key-ordered delivery; 0 means unordered
  std::map<Value, int> keys;                     // the key of each keyed record
  // The clients use transactions and read committed data.
  bool has_transactions = false;
  // How long a deposed leader may keep serving stale data.
  int64_t max_staleness_us = 0;
  // The topic's retention settings; -1: unlimited.
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  // The highest offset of a DeleteRecords request, whatever its outcome.
  std::map<Partition, int64_t> deleted_before;
  // A batch written by a leader that, as a follower, had truncated its log fully, because the records below
  // `start_offset` were deleted. It never received their producer state, so it cannot recognize their retries.
  struct AppendAfterFullTruncation {
    Partition partition;
    int64_t start_offset = 0;
    int64_t first_offset = 0;
    int64_t last_offset = 0;
  };
  std::vector<AppendAfterFullTruncation> appends_after_full_truncation;
  // A read of a whole partition, from the log start offset to the end, after all other operations. Records that are
  // missing here are lost, unless they are below the log start offset.
  struct FinalRead {
    Partition partition;
    int64_t log_start_offset = 0;
    std::vector<ConsumedRecord> read;
    int64_t size_bytes = -1;  // log size, or -1 if unknown
  };
  std::vector<FinalRead> final_reads;
};

}  // namespace moldau::sim
