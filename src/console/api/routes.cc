#include <algorithm>
#include <iterator>

#include "console/api/handlers.h"

namespace moldau::console {

namespace {

constexpr size_t small_route_bytes = 4 << 20;  // for routes that handle a single topic, broker or update
constexpr size_t read_route_bytes = default_response_max_bytes + decoded_records_bytes;  // also used for listings
// For routes that also hold the doctor's cluster snapshot, or a second broker response and the producer buffer.
constexpr size_t large_route_bytes = read_route_bytes + (16 << 20);

const Route routes[] = {
    {"GET", {"cluster"}, show_cluster, small_route_bytes},
    {"GET", {"brokers", "*"}, show_broker_settings, small_route_bytes},
    {"GET", {"health"}, show_health, small_route_bytes},
    {"GET", {"config-keys", "*"}, show_config_keys, small_route_bytes},
    {"GET", {"balance"}, show_balance, large_route_bytes},
    {"GET", {"doctor"}, run_doctor, large_route_bytes},
    {"GET", {"store"}, show_store, read_route_bytes},
    {"GET", {"store", "problems"}, show_store_problems, small_route_bytes},
    {"GET", {"mirrors"}, list_mirrors, large_route_bytes},
    {"GET", {"summary"}, show_summary, small_route_bytes},
    {"GET", {"list", "topics"}, list_topic_page, read_route_bytes},
    {"GET", {"list", "groups"}, list_group_page, read_route_bytes},
    {"GET", {"history"}, show_history, small_route_bytes},
    {"GET", {"history", "topics", "*"}, show_topic_history, small_route_bytes},
    {"GET", {"history", "groups", "*"}, show_group_history, small_route_bytes},
    {"GET", {"topics"}, list_topics, read_route_bytes},
    {"POST", {"topics"}, create_topic, small_route_bytes},
    {"GET", {"topics", "*"}, show_topic, small_route_bytes},
    {"PATCH", {"topics", "*"}, alter_topic, small_route_bytes},
    {"DELETE", {"topics", "*"}, delete_topic, small_route_bytes},
    {"GET", {"topics", "*", "records"}, read_records, read_route_bytes, wait_for_records},
    {"POST", {"topics", "*", "records"}, produce_record, small_route_bytes},
    {"GET", {"topics", "*", "dead-letters"}, list_dead_letters, read_route_bytes},
    {"POST", {"topics", "*", "dead-letters"}, resend_topic_dead_letters, large_route_bytes},
    {"GET", {"groups"}, list_groups, read_route_bytes},
    {"GET", {"groups", "*"}, show_group, read_route_bytes},
    {"POST", {"groups", "*"}, reset_group_offsets, read_route_bytes},
    {"GET", {"groups", "*", "settings"}, show_group_settings, small_route_bytes},
    {"PATCH", {"groups", "*"}, alter_group, small_route_bytes},
    {"DELETE", {"groups", "*"}, delete_group, small_route_bytes},
    {"GET", {"acls"}, list_acls, large_route_bytes},
    {"POST", {"acls"}, add_acls, large_route_bytes},
    {"DELETE", {"acls"}, remove_acls, large_route_bytes},
    {"GET", {"users"}, list_users, read_route_bytes},
    {"POST", {"users"}, set_user_password, small_route_bytes},
    {"DELETE", {"users"}, remove_user, read_route_bytes},
    {"GET", {"quotas"}, list_quotas, read_route_bytes},
    {"PATCH", {"quotas"}, alter_quotas, small_route_bytes},
};

}  // namespace

const Route* find_route(const ApiRequest& request) {
  const auto matches = [&request](const Route& route) {
    return route.method == request.method &&
           std::ranges::equal(route.path, request.path, [](std::string_view pattern, const std::string& segment) {
             return pattern == "*" || pattern == segment;
           });
  };
  const auto* const found = std::ranges::find_if(routes, matches);
  return found == std::end(routes) ? nullptr : found;
}

}  // namespace moldau::console
