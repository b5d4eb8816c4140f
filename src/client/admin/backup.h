// Asks a Moldau cluster about its backup, and for restore points. Call on the shard that owns the Cluster.
#pragma once

#include "client/cluster.h"
#include "protocol/backup_action.h"
#include "protocol/messages/manage_backup_response.h"

namespace moldau::client {

using BackupStatus = protocol::ManageBackupResponse;

// The backup coordinator's view, or another broker's if that one cannot be reached. Null if the cluster has no store.
task<client_result<std::optional<BackupStatus>>> describe_backup(Cluster& cluster);

// Waits for a round that begins after this call, and fails if it has not ended within `timeout_ms`. The status says
// whether it made a point. Calls `on_wait` every two seconds meanwhile.
task<client_result<BackupStatus>> request_restore_point(
    Cluster& cluster, protocol::BackupAction action, std::optional<int64_t> timeout_ms = std::nullopt,
    std::function<void()> on_wait = [] {});

}  // namespace moldau::client
