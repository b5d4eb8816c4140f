// BackupService: serves the requests of the backup (docs/internals/backup.md). Implemented by tiers::TieredStorage.
// May be called on any shard.
#pragma once

#include "protocol/backup_action.h"
#include "runtime/task.h"
#include "security/gate.h"

namespace moldau::protocol {
struct BackupRoundRequest;
struct BackupRoundResponse;
struct ManageBackupRequest;
struct ManageBackupResponse;
struct RestoreRecordsRequest;
struct RestoreRecordsResponse;
}  // namespace moldau::protocol

namespace moldau::replicas {

class BackupService {
 public:
  virtual ~BackupService() = default;

  // Without a store, BackupRound and ManageBackup fail with INVALID_CONFIG.
  [[nodiscard]] virtual bool has_store() const = 0;

  virtual runtime::task<protocol::BackupRoundResponse> serve(security::Authorized access,
                                                             protocol::BackupRoundRequest request) = 0;
  virtual runtime::task<protocol::ManageBackupResponse> serve(security::Authorized access,
                                                              protocol::ManageBackupRequest request) = 0;
  virtual runtime::task<protocol::RestoreRecordsResponse> serve(security::Authorized access,
                                                                protocol::RestoreRecordsRequest request) = 0;
};

}  // namespace moldau::replicas
