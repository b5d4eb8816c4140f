#include "broker/notable_clients.h"

#include <algorithm>

#include "broker/broker.h"
#include "broker/request.h"

namespace moldau::broker {

static bool is_same_client(const NotableClient& a, const NotableClient& b) {
  return a.api_key == b.api_key && a.topic == b.topic && a.client_id == b.client_id && a.user == b.user &&
         a.host == b.host && a.error_code == b.error_code;
}

// Throttle times vary from request to request. A long one is kept for a while, so that the doctor gets to see it.
static bool supersedes(const NotableClient& update, const NotableClient& entry) {
  constexpr int64_t keep_longest_throttle_ms = 60'000;
  if (update.throttle_time_ms < entry.throttle_time_ms)
    return update.last_timestamp - entry.last_timestamp > keep_longest_throttle_ms;
  return update.last_timestamp >= entry.last_timestamp;
}

void NotableClients::record(NotableClient client) {
  // Copies, because a truncated string would keep its capacity.
  for (std::string* text : {&client.topic, &client.client_id, &client.software_name, &client.user, &client.detail})
    if (text->size() > max_text_bytes) std::string(*text, 0, max_text_bytes).swap(*text);
  size_t count = 0;
  NotableClient* oldest = nullptr;
  for (NotableClient& entry : clients_) {
    if (entry.behavior != client.behavior) continue;
    if (is_same_client(entry, client)) {
      // A retried error that has paused is over.
      constexpr int64_t max_pause_ms = 30'000;
      if (entry.behavior != std::to_underlying(ClientBehavior::retried_records) ||
          client.last_timestamp - entry.last_timestamp < max_pause_ms) {
        client.record_count += entry.record_count;
        client.first_timestamp = entry.first_timestamp;
      }
      if (supersedes(client, entry)) entry = std::move(client);
      return;
    }
    ++count;
    if (oldest == nullptr || entry.last_timestamp < oldest->last_timestamp) oldest = &entry;
  }
  if (count < max_clients_per_behavior)
    clients_.push_back(std::move(client));
  else if (client.last_timestamp >= oldest->last_timestamp)
    *oldest = std::move(client);
}

NotableClient describe_client(const RequestContext& context, ClientBehavior behavior) {
  const ClientConnection& connection = context.connection;
  const int64_t now_ms = context.broker.replicas.wall_clock_ms();
  return {.behavior = static_cast<int8_t>(behavior),
          .client_id = context.client_id,
          .software_name = connection.software_name == "unknown" ? std::string() : connection.software_name,
          .user = connection.principal.name,
          .host = connection.peer.host,
          .api_key = context.api_key,
          .api_version = context.version,
          .last_timestamp = now_ms,
          .first_timestamp = now_ms};
}

bool is_due_for_inspection(const RequestContext& context) {
  return context.received_us >= context.connection.next_inspection_us;
}

void mark_inspected(RequestContext& context) {
  context.connection.next_inspection_us = context.received_us + 1'000'000;
}

std::optional<std::string_view> unescaped_scram_name(std::string_view message) {
  constexpr std::string_view prefix = "n,,n=";
  const size_t nonce = message.rfind(",r=");
  if (!message.starts_with(prefix) || nonce == std::string_view::npos) return std::nullopt;
  const std::string_view name = message.substr(prefix.size(), nonce - prefix.size());
  for (size_t i = 0; i < name.size(); ++i)
    if (name[i] == ',' || (name[i] == '=' && name.substr(i, 3) != "=2C" && name.substr(i, 3) != "=3D")) return name;
  return std::nullopt;
}

}  // namespace moldau::broker
