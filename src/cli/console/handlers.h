// The handlers of the console's API, a function for each path. Each call gets a cluster of its own, with the login of
// whoever sits at the page.
#pragma once

#include "cli/console/question.h"

namespace moldau::cli::console {

// Of one response of a broker, within a route's memory. It has room for a batch of 10 MiB, a common max.message.bytes.
inline constexpr size_t usual_response_max_bytes = 12 << 20;
// One poll's records (client::for_preview), and those of the reply.
inline constexpr size_t decoded_records_bytes = 8 << 20;

struct Route {
  std::string_view method;
  std::vector<std::string_view> path;  // "*" stands for a name
  task<Reply> (*handler)(client::Cluster&, const Question&);
  size_t memory_bytes;  // to reserve for the handler and its response
  // Runs first, without a reservation, because it may take long.
  task<void> (*wait)(client::Cluster&, const Question&) = nullptr;
};

// Null if the API has no such path and method.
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
