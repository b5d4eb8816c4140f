#include "broker/metered_request.h"

#include <algorithm>

#include "broker/api_shard.h"
#include "broker/metered_time.h"
#include "protocol/api_table.h"
#include "protocol/throttle_time.h"

namespace moldau::broker {

using protocol::ApiKey;
using runtime::task;

// Locates throttle_time_ms in a response frame. Returns null unless throttle_time_ms is the first field of the
// response.
static std::byte* find_throttle_time_field(Reply& reply, int16_t api_key, int16_t version) {
  const int16_t first_version = protocol::first_version_with_throttle_time(api_key);
  if (first_version < 0 || version < first_version) return nullptr;
  const bool has_tags = protocol::api_info(static_cast<ApiKey>(api_key)).response_header_version(version) >= 1;
  const size_t position = 2 * sizeof(int32_t) + (has_tags ? 1 : 0);  // after the size and the correlation id
  return reply.frame.size() < position + sizeof(int32_t) ? nullptr : &reply.frame[position];
}

int32_t throttle_client(RequestContext& context, const char* quota, int64_t throttle_ms) {
  int64_t& until_us = context.connection.throttled_until_us;
  const int64_t max_throttle_ms = INT32_MAX;
  until_us = std::max(until_us, context.shard.shard.now_us() + std::min(throttle_ms, max_throttle_ms) * 1000);
  context.shard.metered_clients.record_throttle(*context.metered_client, quota, throttle_ms);
  return quotas::throttle_time_ms(throttle_ms);
}

task<Reply> serve_with_quotas(RequestContext& context, task<Reply> work) {
  MeteredClients& clients = context.shard.metered_clients;
  const MeteredClientPtr client = clients.find(context.image()->client_quotas, context.connection.principal.name,
                                               context.client_id.substr(0, quotas::max_client_id_bytes));
  context.metered_client = client;
  const bool has_request_quota = client->request_time.bucket != nullptr;
  auto reply = has_request_quota ? co_await charge_request_time(client, std::move(work)) : co_await std::move(work);
  if (context.metered_client == nullptr) co_return reply;  // the client is a broker, which is exempt from quotas

  std::byte* const throttle_field = find_throttle_time_field(reply, context.api_key, context.version);
  const int32_t response_throttle_ms = throttle_field == nullptr ? 0 : load_be<int32_t>(throttle_field);
  // The fetch handlers apply their own throttle.
  const auto api = static_cast<ApiKey>(context.api_key);
  const bool is_controller_throttle = response_throttle_ms > 0 && api != ApiKey::fetch && api != ApiKey::share_fetch;
  if (is_controller_throttle) throttle_client(context, quotas::controller_mutation_rate, response_throttle_ms);
  const int64_t throttle_ms = std::min(client->request_time.remaining_throttle_ms(context.shard.shard.now_us()),
                                       clients.max_request_throttle_ms());
  if (throttle_ms > response_throttle_ms) {
    const int32_t throttle_time_ms = throttle_client(context, quotas::request_percentage, throttle_ms);
    if (throttle_field != nullptr) store_be(throttle_field, throttle_time_ms);
  }
  if (has_request_quota) reply.metered_client = client;  // the send time also counts against the quota
  co_return reply;
}

}  // namespace moldau::broker
