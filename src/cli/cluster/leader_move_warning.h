// Warns of producers that lose records when a leader moves.
#pragma once

#include "cli/context.h"
#include "client/cluster.h"

namespace moldau::cli {

// Prints a warning if a producer that looks like KafkaJS has recently written to several partitions. Call before
// leaders move.
client::task<void> warn_about_leader_moves(const Context& context, client::Cluster& cluster);

}  // namespace moldau::cli
