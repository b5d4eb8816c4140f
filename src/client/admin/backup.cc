#include "client/admin/backup.h"

#include <algorithm>

#include "protocol/messages/manage_backup_request.h"

namespace moldau::client {

using protocol::ManageBackupRequest;

// Any broker, if `broker` is negative.
static task<client_result<BackupStatus>> manage_backup(Cluster& cluster, int32_t broker, ManageBackupRequest request) {
  task<client_result<BrokerPtr>> connecting = broker < 0 ? cluster.any_broker() : cluster.broker(broker);
  MOLDAU_CO_TRY(const BrokerPtr connection, co_await std::move(connecting));
  MOLDAU_CO_TRY(auto response, co_await connection->call<BackupStatus>(request, request.max_wait_ms));
  BackupStatus& status = response.message;
  if (status.error_code != protocol::ErrorCode::none)
    co_return fail(server_error(status.error_code, "the backup", status.error_message.value_or("")));
  co_return std::move(status);
}

task<client_result<std::optional<BackupStatus>>> describe_backup(Cluster& cluster) {
  client_result<BackupStatus> any = co_await manage_backup(cluster, -1, {});
  if (!any && any.error().kind == Error::Kind::unsupported) co_return std::nullopt;
  if (!any) co_return fail(std::move(any.error()));
  client_result<BackupStatus> coordinators = co_await manage_backup(cluster, any->coordinator_id, {});
  co_return coordinators ? std::move(*coordinators) : std::move(*any);
}

task<client_result<BackupStatus>> request_restore_point(Cluster& cluster, protocol::BackupAction action,
                                                        std::optional<int64_t> timeout_ms,
                                                        std::function<void()> on_wait) {
  constexpr int64_t max_wait_ms = 2'000;
  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t end_ms = timeout_ms ? shard.now_ms() + *timeout_ms : INT64_MAX;
  ManageBackupRequest request{.action = static_cast<int8_t>(action)};
  for (int64_t deadline_us = cluster.retry_deadline_us();;) {
    client_result<BackupStatus> status = co_await manage_backup(cluster, -1, {});
    if (!status && status.error().kind == Error::Kind::unsupported)
      co_return fail(
          Error{.kind = Error::Kind::unsupported,
                .message = "this cluster has no backup",
                .advice = "Set moldau.remote.store on all brokers, and upgrade any that are older than 1.0"});
    request.max_wait_ms = static_cast<int32_t>(std::clamp<int64_t>(end_ms - shard.now_ms(), 0, max_wait_ms));
    if (status) status = co_await manage_backup(cluster, status->coordinator_id, request);
    if (status && status->ticket == 0) co_return status;
    if (status && shard.now_ms() >= end_ms)
      co_return fail(Error{.kind = Error::Kind::timed_out,
                           .message = "the restore point was not made within --timeout",
                           .advice = "The round goes on. To wait for it, leave out --timeout"});
    if (status) {
      on_wait();
      request.ticket = status->ticket;
      deadline_us = cluster.retry_deadline_us();
    } else if (!should_retry(status.error()) || !co_await cluster.back_off(deadline_us)) {
      co_return status;
    }
  }
}

}  // namespace moldau::client
