// The marker in a broker's incarnation id. It records that the broker's log manifests were valid at registration,
// meaning that no other program, such as Apache Kafka, had written to the logs. Because it is stored in the metadata,
// it survives both the loss of a seal and a crash during startup before the seals are rewritten. See
// docs/internals/corruption.md.
#pragma once

#include "base/uuid.h"
#include "metadata/image.h"
#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

// `last`: this broker's registration in the metadata; null if there is none.
[[nodiscard]] bool is_marked(const metadata::Broker* last);
// Returns the random `incarnation_id`, marked if the manifests are valid. Call it before DirectorySet::begin_run().
[[nodiscard]] Uuid mark_if_trusted(Uuid incarnation_id, const metadata::Broker* last, const DirectorySet& directories);

}  // namespace moldau::replicas
