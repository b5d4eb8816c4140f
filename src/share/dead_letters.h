// Dead-letter queues for share groups (KIP-1191): writes records that were rejected or reached the delivery limit to
// the group's dead-letter topic.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "coordinators/share_coordinators.h"
#include "coordinators/share_state/record_state.h"
#include "replicas/partition.h"

namespace moldau::share {

// Writes dead letters for a prefix of `records`, an offset range of `partition`. Once they are committed, returns the
// offset to continue from. A dead letter's headers identify the source record and the cause; with
// errors.deadletterqueue.copy.record.enable, it also has the record's key, value and headers. On failure, returns a
// message with advice for the operator. Creates the topic if errors.deadletterqueue.auto.create.topics.enable is set.
//
// Call on the partition's owning shard. Writes are at-least-once: a retry after a failure may produce duplicates.
[[nodiscard]] runtime::task<result<int64_t, std::string>> write_dead_letters(
    const replicas::Replicas& replicas, replicas::PeerConnections& peers, const coordinators::CreateTopic& create_topic,
    std::string group, std::shared_ptr<replicas::Partition> partition, StateBatch records, bool was_rejected);

}  // namespace moldau::share
