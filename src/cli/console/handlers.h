// The handlers of the console's API, a function for each path. Each call gets a cluster of its own, with the login of
// whoever sits at the page.
#pragma once

#include "cli/console/question.h"

namespace moldau::cli::console {

// Calls the handler for the question's path and method. An error with `invalid` if there is none.
[[nodiscard]] task<Reply> answer(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<Reply> show_cluster(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_broker_settings(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> examine(client::Cluster& cluster, const Question& question);

[[nodiscard]] task<Reply> list_topics(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> create_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> show_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> change_topic(client::Cluster& cluster, const Question& question);
[[nodiscard]] task<Reply> delete_topic(client::Cluster& cluster, const Question& question);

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
