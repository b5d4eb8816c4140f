#include "client/admin/quotas.h"

#include "protocol/messages/alter_client_quotas_request.h"
#include "protocol/messages/alter_client_quotas_response.h"
#include "protocol/messages/describe_client_quotas_request.h"
#include "protocol/messages/describe_client_quotas_response.h"

namespace moldau::client {

using protocol::ErrorCode;

task<client_result<std::map<QuotaEntity, QuotaValues>>> describe_client_quotas(Cluster& cluster) {
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::DescribeClientQuotasResponse>(
                                   protocol::DescribeClientQuotasRequest{}));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, "cannot list the quotas",
                                response.message.error_message.value_or("")));
  std::map<QuotaEntity, QuotaValues> found;
  if (!response.message.entries) co_return found;
  for (auto& entry : *response.message.entries) {
    QuotaEntity entity;
    for (auto& part : entry.entity) entity[part.entity_type] = std::move(part.entity_name);
    QuotaValues& values = found[std::move(entity)];
    for (const auto& value : entry.values) values[value.key] = value.value;
  }
  co_return found;
}

task<client_result<>> alter_client_quotas(Cluster& cluster, const QuotaEntity& entity,
                                          const std::vector<QuotaChange>& changes, bool is_dry_run) {
  protocol::AlterClientQuotasRequest request;
  request.validate_only = is_dry_run;
  auto& entry = request.entries.emplace_back();
  for (const auto& [type, name] : entity) entry.entity.push_back({.entity_type = type, .entity_name = name});
  for (const QuotaChange& change : changes)
    entry.ops.push_back({.key = change.key, .value = change.value.value_or(0), .remove = !change.value});
  MOLDAU_CO_TRY(const auto response,
                co_await cluster.call_any<protocol::AlterClientQuotasResponse>(std::move(request)));
  for (const auto& entry_response : response.message.entries)
    if (entry_response.error_code != ErrorCode::none)
      co_return fail(server_error(entry_response.error_code, "cannot change the quota",
                                  entry_response.error_message.value_or("")));
  co_return client_result<>{};
}

}  // namespace moldau::client
