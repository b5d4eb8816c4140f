#include "broker/api_handlers.h"

#include <array>

#include "broker/api_shard.h"

namespace moldau::broker {

namespace {

struct HandlerEntry {
  ApiKey key;
  Handler handle;
};

template <ApiKey key, runtime::task<Reply> (*handle)(RequestContext&, Gate<key>)>
runtime::task<Reply> call_with_gate(RequestContext& context) {
  return handle(context, Gate<key>(*context.shard.authorizer, caller_of(context.connection)));
}

#define MOLDAU_HANDLER_ENTRY(name) {ApiKey::name, call_with_gate<ApiKey::name, handle_##name>},
constexpr HandlerEntry handler_entries[] = {MOLDAU_FOR_EACH_API(MOLDAU_HANDLER_ENTRY)};
#undef MOLDAU_HANDLER_ENTRY

std::array<ApiHandler, protocol::api_index_count> make_handler_table(ListenerRole role) {
  std::array<ApiHandler, protocol::api_index_count> table{};
  for (const HandlerEntry& entry : handler_entries) {
    const protocol::ApiInfo& info = protocol::api_info(entry.key);
    protocol::VersionRange versions = advertised_versions(info, role);
    if (versions.is_empty()) continue;
    // ApiVersions advertises Produce from version 0, because old librdkafka releases detect features from that range
    // (KAFKA-18659). As in Kafka, only version 3 and later are served.
    if (entry.key == ApiKey::produce) versions.min = 3;
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the name is a string literal
    table[protocol::api_index(static_cast<int16_t>(entry.key))] = {entry.handle, versions, info.name.data()};
  }
  // A controller hosts no topic partitions; its Fetch API serves the metadata log.
  if (role == ListenerRole::controller)
    table[static_cast<size_t>(ApiKey::fetch)].handle = call_with_gate<ApiKey::fetch, handle_fetch_metadata_log>;
  return table;
}

}  // namespace

const protocol::VersionRange& advertised_versions(const protocol::ApiInfo& api, ListenerRole role) {
  return role == ListenerRole::broker ? api.broker_versions : api.controller_versions;
}

const ApiHandler& find_handler(int16_t api_key, ListenerRole role) {
  static const auto broker_table = make_handler_table(ListenerRole::broker);
  static const auto controller_table = make_handler_table(ListenerRole::controller);
  const auto& table = role == ListenerRole::broker ? broker_table : controller_table;
  return table[protocol::api_index(api_key)];
}

}  // namespace moldau::broker
