// Memory alarm levels. Each higher level rejects more of the operations that increase memory use, so that the most
// common overload, a flood of new groups or producers, is stopped before it affects running applications. See
// docs/internals/memory.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau {

enum class AlarmLevel : uint8_t { none, no_new_ids, no_new_members, no_growth };

// Describes what is rejected at `level`, for operator-facing messages.
[[nodiscard]] constexpr std::string_view describe_rejected_operations(AlarmLevel level) {
  switch (level) {
    case AlarmLevel::none:
      break;
    case AlarmLevel::no_new_ids:
      return "new groups and producers";
    case AlarmLevel::no_new_members:
      return "new groups, producers, members and offsets";
    case AlarmLevel::no_growth:
      return "new groups, producers, members, offsets, rebalances and transactions";
  }
  return "nothing";
}

}  // namespace moldau
