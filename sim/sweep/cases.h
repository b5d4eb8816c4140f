// The damages that the sweep tries on a volume: all that damage/damage.h knows, for one file of each kind.
#pragma once

#include <string>
#include <vector>

#include "damage/damage.h"

namespace moldau::sim {

struct Case {
  std::string owner;  // a topic, or "volume"
  std::string kind;   // of file, such as "closed .index" or "directory"
  Damage damage;

  // The same in every situation.
  [[nodiscard]] std::string name() const;
};

// Finds the kinds of files by looking at `files`. See damages_of_directory() for the others.
[[nodiscard]] std::vector<Case> list_cases(const Files& files, const Files& older, const Files& foreign);

}  // namespace moldau::sim
