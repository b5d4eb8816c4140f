// Whether a group stands still at an offset although it has members and records wait.
#pragma once

#include <optional>

#include "doctor/facts.h"

namespace moldau::doctor {

// Whether a member of the group reads the partition.
[[nodiscard]] bool is_assigned(const GroupFacts& group, const client::TopicPartition& partition);

struct Standstill {
  int64_t since_ms = -1;  // or longer, if it began before the window
  size_t comebacks = 0;   // how often a member has left and come back since
  // If it mostly did because it took longer than this between two polls; otherwise 0.
  int64_t exceeded_poll_interval_ms = 0;
};

[[nodiscard]] std::optional<Standstill> standstill_of(const Facts& facts, const GroupFacts& group,
                                                      const client::TopicPartition& partition,
                                                      const ReadPosition& position);

}  // namespace moldau::doctor
