// The output of `moldau restore`.
#pragma once

#include "cli/context.h"
#include "tiers/restore/topic_restore.h"

namespace moldau::cli {

void print_restore_report(const Context& context, const tiers::RestoreReport& report,
                          const tiers::RestoreOptions& options, const std::string& config_file);
void print_topic_restore_report(const Context& context, const tiers::RestoreReport& report,
                                const tiers::TopicRestoreOptions& options);

// Formats one line, such as "[#####---------------] 3 of 12 partitions, 1.0 GiB of 4.0 GiB".
[[nodiscard]] std::string restore_progress_bar(const tiers::RestoreProgress& progress);

}  // namespace moldau::cli
