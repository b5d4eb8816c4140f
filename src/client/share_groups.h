// Share groups (KIP-932) as an administrator sees them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/group_budget.h"
#include "client/groups.h"

namespace moldau::client {

// Records of a partition that a share group has begun, and has not done.
struct InFlight {
  struct Range {
    // The values are those of __share_group_state.
    enum class State : int8_t { available = 0, acquired = 1, archiving = 3 };
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    State state = State::available;
    int deliveries = 0;
    std::string member_id;     // holds the lock
    int64_t remaining_ms = 0;  // of the lock, or of the back-off before the next delivery
  };
  int64_t count = 0;
  int64_t waiting_for_key = 0;  // among them: behind a record with the same key that is not done
  std::vector<Range> ranges;    // the first ones of the others
};

// Asks the leaders of the partitions. A partition is missing in the result if its leader does not answer, is Apache
// Kafka, or has not served the group since it became the leader, or if the caller may not read the topic.
task<std::map<TopicPartition, InFlight>> records_in_flight(Cluster& cluster, std::string group_id,
                                                           std::vector<TopicPartition> partitions);
// Fails with group_id_not_found for groups of other types.
task<client_result<GroupDescription>> describe_share_group(Cluster& cluster, std::string group_id);
// Of every partition that the group has begun to read, sorted by partition: `offset` is the first record that is not
// done, `left` how many are not.
task<client_result<std::vector<CommittedOffset>>> share_group_offsets(Cluster& cluster, std::string group_id);
// Of a group of this type: share_group_offsets() or committed_offsets().
task<client_result<std::vector<CommittedOffset>>> offsets_of(Cluster& cluster, std::string group_id, std::string type);
// The group continues with the records at these offsets. All records before them count as done, those behind them as
// new. It must not have members.
task<client_result<>> set_share_group_offsets(Cluster& cluster, std::string group_id,
                                              std::vector<CommittedOffset> offsets);
// As groups_coordinated_by(), of share groups with these ids.
task<client_result<std::vector<CoordinatedGroup>>> share_groups_coordinated_by(BrokerPtr broker,
                                                                               std::vector<std::string> ids,
                                                                               GroupBudget& budget);

}  // namespace moldau::client
