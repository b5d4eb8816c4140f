// Client calls shared by standalone consumers and group members. Each call is recorded in the history.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/fetcher.h"
#include "client/groups/groups.h"
#include "runtime/simulated/random.h"
#include "workload.h"

namespace moldau::sim {

// The state of one consumer: its positions and its group membership.
struct Reader {
  std::string group;
  int process = 0;
  std::map<int, int64_t> positions;    // partition -> next offset to read
  std::set<Partition> repositioned{};  // partitions with a seek since the last poll
  size_t last_poll_index = 0;          // index into History::operations
  std::string member = {};             // see Membership::identity; empty for a non-member
  int64_t assigned_us = INT64_MAX;     // when the consumer received its assignment
};

// Returns a fetcher that starts at the reader's position.
[[nodiscard]] client::Fetcher make_fetcher(client::Cluster& cluster, const Workload& workload, const Reader& reader);

// Polls once. Returns false if the caller must create a new fetcher.
runtime::task<bool> poll(client::Fetcher& fetcher, Workload& workload, Reader& reader);
// A commit of a reader's position: the offsets to send, and their index range in History::commits.
struct RecordedCommits {
  std::vector<client::CommittedOffset> offsets;
  size_t first = 0;
  size_t end = 0;
};
[[nodiscard]] RecordedCommits record_commits(Workload& workload, const Reader& reader, int generation, Outcome outcome);
void record_outcome(Workload& workload, const RecordedCommits& commits, Outcome outcome);
// Commits the reader's position, as `member` of its group or, by default, as a non-member.
runtime::task<bool> commit(client::Cluster& cluster, Workload& workload, Reader reader,
                           client::CommittingMember member = {});
// Returns the group's committed offset for every partition, or -1 where nothing is committed. Returns an empty map on
// error.
runtime::task<std::map<int, int64_t>> fetch_committed(client::Cluster& cluster, Workload& workload, std::string group);
// Moves the reader to its group's committed offsets in `partitions`. Returns false after an error.
runtime::task<bool> seek_to_committed(client::Cluster& cluster, Workload& workload, Reader& reader,
                                      std::set<int> partitions);
// Records that the reader has received an assignment from its group, in response to a request sent at `requested_us`.
void record_membership(Workload& workload, Reader& reader, std::string identity, int generation, int64_t requested_us,
                       const std::vector<client::TopicPartition>& partitions);
// Looks up the offset for a random recent timestamp in a random partition.
runtime::task<void> look_up_timestamp(client::Cluster& cluster, Workload& workload, runtime::simulated::Random& random);

}  // namespace moldau::sim
