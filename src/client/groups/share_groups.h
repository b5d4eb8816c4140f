// Admin operations on share groups (KIP-932).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/groups/group_budget.h"
#include "client/groups/groups.h"

namespace moldau::client {

// A share partition's in-flight records: those that the group has started on but not finished.
struct InFlight {
  struct Range {
    // The values are those of __share_group_state.
    enum class State : int8_t { available = 0, acquired = 1, archiving = 3 };
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    State state = State::available;
    int delivery_count = 0;
    std::string member_id;     // the member that holds the acquisition lock
    int64_t remaining_ms = 0;  // until the lock or the redelivery backoff expires
  };
  int64_t count = 0;
  int64_t waiting_for_key = 0;  // how many are blocked by an unfinished record with the same key
  std::vector<Range> ranges;    // the first ranges of unblocked records
};

// Queries the partition leaders. A partition is omitted from the result if its leader does not respond, runs Apache
// Kafka, or has not served the group since it became leader, or if the caller is not authorized to read the topic.
task<std::map<TopicPartition, InFlight>> records_in_flight(Cluster& cluster, std::string group_id,
                                                           std::vector<TopicPartition> partitions);
// Fails with group_id_not_found for groups of other types.
task<client_result<GroupDescription>> describe_share_group(Cluster& cluster, std::string group_id);
// The offsets of every partition that the group has started consuming, sorted by partition. `offset` is the
// share-partition start offset, and `lag` is the number of unfinished records.
task<client_result<std::vector<CommittedOffset>>> share_group_offsets(Cluster& cluster, std::string group_id);
// Calls share_group_offsets() or committed_offsets(), depending on the group type.
task<client_result<std::vector<CommittedOffset>>> offsets_of(Cluster& cluster, std::string group_id, std::string type);
// Resets the group's start offsets. Earlier records count as finished, and all others as undelivered. The group must be
// empty.
task<client_result<>> set_share_group_offsets(Cluster& cluster, std::string group_id,
                                              std::vector<CommittedOffset> offsets);
// Like groups_coordinated_by(), for the share groups with these ids.
task<client_result<std::vector<CoordinatedGroup>>> share_groups_coordinated_by(BrokerPtr broker,
                                                                               std::vector<std::string> ids,
                                                                               GroupBudget& budget);

}  // namespace moldau::client
