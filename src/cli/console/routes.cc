#include <algorithm>
#include <iterator>

#include "cli/console/handlers.h"

namespace moldau::cli::console {

namespace {

constexpr size_t small_bytes = 4 << 20;                                             // for one topic, broker or change
constexpr size_t reading_bytes = usual_response_max_bytes + decoded_records_bytes;  // also for full listings
// Adds room for the doctor's snapshot, or for a second response and the producer buffer.
constexpr size_t large_bytes = reading_bytes + (16 << 20);

const Route routes[] = {
    {"GET", {"cluster"}, show_cluster, small_bytes},
    {"GET", {"brokers", "*"}, show_broker_settings, small_bytes},
    {"GET", {"doctor"}, examine, large_bytes},
    {"GET", {"topics"}, list_topics, reading_bytes},
    {"POST", {"topics"}, create_topic, small_bytes},
    {"GET", {"topics", "*"}, show_topic, small_bytes},
    {"PATCH", {"topics", "*"}, change_topic, small_bytes},
    {"DELETE", {"topics", "*"}, delete_topic, small_bytes},
    {"GET", {"topics", "*", "records"}, read_records, reading_bytes, wait_for_records},
    {"POST", {"topics", "*", "records"}, write_record, small_bytes},
    {"GET", {"topics", "*", "dead-letters"}, list_dead_letters, reading_bytes},
    {"POST", {"topics", "*", "dead-letters"}, send_back_dead_letters, large_bytes},
    {"GET", {"groups"}, list_groups, reading_bytes},
    {"GET", {"groups", "*"}, show_group, reading_bytes},
    {"POST", {"groups", "*"}, move_group, reading_bytes},
    {"GET", {"groups", "*", "settings"}, show_group_settings, small_bytes},
    {"PATCH", {"groups", "*"}, change_group, small_bytes},
    {"DELETE", {"groups", "*"}, delete_group, small_bytes},
};

}  // namespace

const Route* find_route(const Question& question) {
  const auto fits = [&question](const Route& route) {
    return route.method == question.method &&
           std::ranges::equal(route.path, question.path, [](std::string_view wanted, const std::string& is) {
             return wanted == "*" || wanted == is;
           });
  };
  const auto* const found = std::ranges::find_if(routes, fits);
  return found == std::end(routes) ? nullptr : found;
}

}  // namespace moldau::cli::console
