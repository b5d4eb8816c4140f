// Stores a marker in the low bits of a broker's incarnation id. The marker means that the broker's log manifests were
// valid at registration: no other program, such as Apache Kafka, had written to the logs. Because the incarnation id is
// stored in the cluster metadata, the marker survives both the loss of a log directory's seal (integrity checkpoint)
// and a crash during startup before the seals are rewritten. See docs/internals/corruption.md.
#pragma once

#include "base/uuid.h"
#include "metadata/image.h"
#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

// Whether the incarnation id of this broker's previous registration carries the marker. Pass null if the broker has
// never registered.
[[nodiscard]] bool has_valid_manifests_marker(const metadata::Broker* last_registration);
// Returns the randomly generated `incarnation_id`, with the marker set if the manifests are valid. Must be called
// before DirectorySet::begin_run().
[[nodiscard]] Uuid mark_if_manifests_valid(Uuid incarnation_id, const metadata::Broker* last_registration,
                                           const DirectorySet& directories);

}  // namespace moldau::replicas
