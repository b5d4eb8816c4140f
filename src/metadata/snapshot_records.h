// Converts an image to the records of a snapshot, with the order and versions that Kafka 4.3 uses: features, brokers,
// controllers, topics with their partitions, configuration, quotas, producer ids, ACLs, SCRAM credentials, tokens.
// Replaying them on an empty image restores the image.
#pragma once

#include <functional>

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

[[nodiscard]] MetadataRecords snapshot_records(const MetadataImage& image);
void for_each_snapshot_record(const MetadataImage& image, const std::function<void(MetadataRecord)>& add);

// Builders for individual records. The controller also uses them when it writes to the metadata log.
[[nodiscard]] MetadataRecord partition_record(const Uuid& topic_id, const Partition& partition,
                                              const MetadataVersion& version);
[[nodiscard]] MetadataRecord broker_record(const Broker& broker, const MetadataVersion& version);
[[nodiscard]] MetadataRecord acl_record(const Uuid& id, const Acl& acl);
[[nodiscard]] MetadataRecord controller_record(const RegisteredController& controller);

}  // namespace moldau::metadata
