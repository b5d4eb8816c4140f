// Console API handlers, one per route. Each call gets its own cluster client, with the credentials of the logged-in
// user.
#pragma once

#include "cli/console/question.h"

namespace moldau::cli::console {

// Limit on one broker response, included in a route's reservation. Fits a 10 MiB batch, a common max.message.bytes.
inline constexpr size_t usual_response_max_bytes = 12 << 20;
// Memory for one poll's records (client::for_preview) and for the records in the API response.
inline constexpr size_t decoded_records_bytes = 8 << 20;

struct Route {
  std::string_view method;
  std::vector<std::string_view> path;  // "*" matches any one segment
  task<Reply> (*handler)(client::Cluster&, const Question&);
  size_t memory_bytes;  // reserved for the handler and its response
  // Optional long-poll step. Runs before memory is reserved because it can take a long time.
  task<void> (*wait)(client::Cluster&, const Question&) = nullptr;
};

// Returns null if no route matches the path and method.
[[nodiscard]] const Route* find_route(const Question& question);

[[nodiscard]] task<Reply> show_cluster(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_broker_settings(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> examine(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<Reply> list_topics(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> create_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> change_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> delete_topic(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<void> wait_for_records(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> read_records(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> write_record(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<Reply> list_dead_letters(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> send_back_dead_letters(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<Reply> list_groups(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_group(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> move_group(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_group_settings(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> change_group(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> delete_group(client::Cluster& cluster, const Question& question);

}  // namespace moldau::cli::console
