#include "replicas/incarnation.h"

#include <algorithm>

namespace moldau::replicas {

static constexpr int64_t incarnation_marker_mask = 0xffff'ffff;
static constexpr int64_t valid_manifests_marker = 0x4d4c'4455;  // "MLDU"

bool has_valid_manifests_marker(const metadata::Broker* last_registration) {
  if (last_registration == nullptr) return false;
  return (last_registration->incarnation_id.least_significant & incarnation_marker_mask) == valid_manifests_marker;
}

Uuid mark_if_manifests_valid(Uuid incarnation_id, const metadata::Broker* last_registration,
                             const DirectorySet& directories) {
  const auto is_sealed_by_last_run = [last_registration](const auto& directory) {
    return last_registration == nullptr ? directory->files->discovered_partitions().empty()
                                        : directory->files->seal().broker_epoch == last_registration->epoch;
  };
  if (has_valid_manifests_marker(last_registration) ||
      std::ranges::all_of(directories.directories(), is_sealed_by_last_run))
    incarnation_id.least_significant =
        (incarnation_id.least_significant & ~incarnation_marker_mask) | valid_manifests_marker;
  return incarnation_id;
}

}  // namespace moldau::replicas
