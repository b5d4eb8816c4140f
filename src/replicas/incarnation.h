// The mark in a broker's incarnation id. It says that the manifests of the broker's logs counted when it registered, so
// that no other program, such as Apache Kafka, had written to them. The metadata keeps it, which makes it outlive a
// start that is killed before it has renewed its seals, and the loss of a seal. docs/internals/damage.md.
#pragma once

#include "base/uuid.h"
#include "metadata/image.h"
#include "replicas/directory_set.h"

namespace moldau::replicas {

// `last`: this broker's registration in the metadata; null if there is none.
[[nodiscard]] bool is_marked(const metadata::Broker* last);
// Returns the random `incarnation_id`, with the mark if it is due. Call it before DirectorySet::begin_run().
[[nodiscard]] Uuid mark_if_due(Uuid incarnation_id, const metadata::Broker* last, const DirectorySet& directories);

}  // namespace moldau::replicas
