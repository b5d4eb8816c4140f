// Share groups (KIP-932) as an administrator sees them.
#pragma once

#include <string>
#include <vector>

#include "client/groups.h"

namespace moldau::client {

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
                                                                               std::vector<std::string> ids);

}  // namespace moldau::client
