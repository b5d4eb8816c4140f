// Console API handlers, one per route. Each call gets its own cluster client, with the credentials of the logged-in
// user.
#pragma once

#include "console/api/api_request.h"

namespace moldau::console {

// The maximum size of one broker response, which is included in a route's memory reservation. Fits a 10 MiB batch, a
// common max.message.bytes.
inline constexpr size_t request_memory_bytes = 64 << 20;  // for all requests together
inline constexpr size_t default_response_max_bytes = 12 << 20;
// Memory for one poll's records (client::for_preview) and for the records in the API response.
inline constexpr size_t decoded_records_bytes = 8 << 20;

struct Route {
  std::string_view method;
  std::vector<std::string_view> path;  // "*" matches any one segment
  task<ApiResult> (*handler)(client::Cluster&, const ApiRequest&);
  size_t memory_bytes;  // memory to reserve for the handler and its response
  // Optional long-poll step. It runs before memory is reserved, so that a waiting request does not hold a reservation.
  task<void> (*long_poll)(client::Cluster&, const ApiRequest&) = nullptr;
};

// Returns null if no route matches the path and method.
[[nodiscard]] const Route* find_route(const ApiRequest& request);

[[nodiscard]] task<ApiResult> show_cluster(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_broker_settings(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_health(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_config_keys(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_balance(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> run_doctor(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<ApiResult> show_summary(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> list_topic_page(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> list_group_page(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_history(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_topic_history(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_group_history(client::Cluster& cluster, const ApiRequest& request);

// A change that would lock somebody out is not applied unless its body has "confirmed": true. The response is then
// {"lockouts": ["You would lose ...", ...]}. See lockouts.h.
[[nodiscard]] task<ApiResult> list_acls(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> add_acls(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> remove_acls(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> list_users(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> set_user_password(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> remove_user(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> list_quotas(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> alter_quotas(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<ApiResult> list_mirrors(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] bool has_store(server::Node& node);
[[nodiscard]] task<ApiResult> show_store(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_store_problems(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<ApiResult> list_topics(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> create_topic(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_topic(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> alter_topic(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> delete_topic(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<void> wait_for_records(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> read_records(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> produce_record(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<ApiResult> list_dead_letters(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> resend_topic_dead_letters(client::Cluster& cluster, const ApiRequest& request);

[[nodiscard]] task<ApiResult> list_groups(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_group(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> reset_group_offsets(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> show_group_settings(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> alter_group(client::Cluster& cluster, const ApiRequest& request);
[[nodiscard]] task<ApiResult> delete_group(client::Cluster& cluster, const ApiRequest& request);

}  // namespace moldau::console
