// Admin operations on share groups (KIP-932).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/groups/group_budget.h"
#include "client/groups/groups.h"

namespace moldau::client {

// A share partition's in-flight records: records that the group has started to deliver, but that are not yet
// acknowledged or archived.
struct InFlightRecords {
  struct Range {
    // The values match the delivery states stored in __share_group_state.
    enum class State : int8_t { available = 0, acquired = 1, archiving = 3 };
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    State state = State::available;
    int delivery_count = 0;
    std::string member_id;     // the member that holds the acquisition lock
    int64_t remaining_ms = 0;  // time until the acquisition lock or the redelivery backoff expires
  };
  int64_t count = 0;
  int64_t blocked_by_key_count = 0;  // records blocked by an earlier in-flight record with the same key
  std::vector<Range> ranges;         // offset ranges of unblocked records; only the first ranges are listed
};

// Returns a share group's in-flight records, as reported by the partition leaders. A partition is omitted from the
// result if its leader does not respond, runs Apache Kafka, or has not served the group since becoming leader, or if
// the caller is not authorized to read the topic.
task<std::map<TopicPartition, InFlightRecords>> records_in_flight(Cluster& cluster, std::string group_id,
                                                                  std::vector<TopicPartition> partitions);
// Fails with GROUP_ID_NOT_FOUND if the group is not a share group.
task<client_result<GroupDescription>> describe_share_group(Cluster& cluster, std::string group_id);
// The offsets of every partition that the group has started consuming, sorted by partition. `offset` is the
// share-partition start offset, and `lag` is the number of records not yet acknowledged or archived.
task<client_result<std::vector<CommittedOffset>>> share_group_offsets(Cluster& cluster, std::string group_id);
// Calls share_group_offsets() or committed_offsets(), depending on the group type.
task<client_result<std::vector<CommittedOffset>>> offsets_of(Cluster& cluster, std::string group_id, std::string type);
// Resets the group's share-partition start offsets. Records before the new start offset are not delivered, and all
// later records are treated as never delivered. The group must be empty.
task<client_result<>> set_share_group_offsets(Cluster& cluster, std::string group_id,
                                              std::vector<CommittedOffset> offsets);
// Like groups_coordinated_by(), for the share groups with these ids.
task<client_result<std::vector<GroupWithOffsets>>> share_groups_coordinated_by(BrokerPtr broker,
                                                                               std::vector<std::string> ids,
                                                                               GroupBudget& budget);

}  // namespace moldau::client
