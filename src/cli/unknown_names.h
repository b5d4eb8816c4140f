// Adds "did you mean" to the errors that a broker returns for a mistyped topic, group or config name. The lookups are
// best effort, and run only after such an error.
#pragma once

#include <string>
#include <vector>

#include "cli/session.h"
#include "metadata/config/config_tables.h"

namespace moldau::cli {

// Like fail_with(), but if `topic` does not exist, suggests a similar one.
[[nodiscard]] task<ExitCode> fail_for_topic(const Context& context, client::Cluster& cluster, std::string topic,
                                            client::Error error);
[[nodiscard]] task<ExitCode> fail_for_group(const Context& context, client::Cluster& cluster, std::string group,
                                            client::Error error);
// If `error` rejects one of the `settings` (KEY=VALUE or KEY), and `table` lacks it, suggests a similar key. The broker
// decides what is valid, because other brokers have other keys.
[[nodiscard]] client::Error with_config_suggestion(client::Error error, metadata::ConfigTable table,
                                                   const std::vector<std::string>& settings);

}  // namespace moldau::cli
