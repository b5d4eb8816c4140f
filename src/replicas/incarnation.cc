#include "replicas/incarnation.h"

#include <algorithm>

#include "base/mutant.h"

namespace moldau::replicas {

static constexpr int64_t mark_mask = 0xffff'ffff;
static constexpr int64_t mark = 0x4d4c'4455;  // "MLDU"

bool is_marked(const metadata::Broker* last) {
  if (last == nullptr || MOLDAU_MUTANT("manifests-void-without-seal")) return false;
  return (last->incarnation_id.least_significant & mark_mask) == mark;
}

Uuid mark_if_trusted(Uuid incarnation_id, const metadata::Broker* last, const DirectorySet& directories) {
  const auto is_sealed_by_last_run = [last](const auto& directory) {
    return last == nullptr ? directory->files->found().empty() : directory->files->seal().broker_epoch == last->epoch;
  };
  if (is_marked(last) || std::ranges::all_of(directories.directories(), is_sealed_by_last_run))
    incarnation_id.least_significant = (incarnation_id.least_significant & ~mark_mask) | mark;
  return incarnation_id;
}

}  // namespace moldau::replicas
