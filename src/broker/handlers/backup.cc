// BackupRound, ManageBackup and RestoreRecords: Moldau's own APIs for the backup (docs/internals/backup.md).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "protocol/messages/backup_round_request.h"
#include "protocol/messages/backup_round_response.h"
#include "protocol/messages/manage_backup_request.h"
#include "protocol/messages/manage_backup_response.h"
#include "protocol/messages/restore_records_request.h"
#include "protocol/messages/restore_records_response.h"
#include "replicas/backup_service.h"

namespace moldau::broker {

using runtime::task;
using security::Operation;

template <class Response>
static Reply deny_backup_request(RequestContext& context) {
  Response response;
  set_error(response, protocol::ErrorCode::cluster_authorization_failed);
  return make_reply(context, response);
}

task<Reply> handle_backup_round(RequestContext& context, Gate<ApiKey::backup_round> gate) {
  MOLDAU_DECODE(BackupRoundRequest, request, context);
  const auto access = gate.may_on_cluster<Operation::cluster_action>();
  if (!access) co_return deny_backup_request<protocol::BackupRoundResponse>(context);
  co_return make_reply(context, co_await context.broker.backup.serve(*access, std::move(request)));
}

task<Reply> handle_manage_backup(RequestContext& context, Gate<ApiKey::manage_backup> gate) {
  MOLDAU_DECODE(ManageBackupRequest, request, context);
  const auto action = static_cast<protocol::BackupAction>(request.action);
  std::optional<security::Authorized> access;
  if (action == protocol::BackupAction::describe)
    access = gate.may_on_cluster<Operation::describe>();
  else if (action == protocol::BackupAction::make_final_point)
    access = gate.may_on_cluster<Operation::cluster_action>();
  else
    access = gate.may_on_cluster<Operation::alter>();
  if (!access) co_return deny_backup_request<protocol::ManageBackupResponse>(context);
  co_return make_reply(context, co_await context.broker.backup.serve(*access, std::move(request)));
}

task<Reply> handle_restore_records(RequestContext& context, Gate<ApiKey::restore_records> gate) {
  MOLDAU_DECODE(RestoreRecordsRequest, request, context);
  const auto access = gate.may_on_cluster<Operation::alter>();
  if (!access) co_return deny_backup_request<protocol::RestoreRecordsResponse>(context);
  co_return make_reply(context, co_await context.broker.backup.serve(*access, std::move(request)));
}

}  // namespace moldau::broker
