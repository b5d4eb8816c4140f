// The corruptions that the sweep tries on a volume: everything in corruption/corruption.h, applied to one file of each
// kind.
#pragma once

#include <string>
#include <vector>

#include "corruption/corruption.h"

namespace moldau::sim {

struct Case {
  std::string owner;  // the topic that the file belongs to, or "volume" or "store"
  std::string kind;   // the file kind, such as "closed .index" or "directory"
  Corruption corruption;

  // The case name, without the situation (see sweep_cluster.h).
  [[nodiscard]] std::string name() const;
};

// Derives the file kinds from `files`. For `older` and `foreign`, see directory_corruptions().
[[nodiscard]] std::vector<Case> list_cases(const Files& files, const Files& older, const Files& foreign);
// The cases among those that tiered storage affects, and the corruptions of `objects`. The kind of an object starts
// with "local" if its segment is still on the disks.
[[nodiscard]] std::vector<Case> list_tiered_cases(const Files& files, const Files& older, const Files& objects);

}  // namespace moldau::sim
