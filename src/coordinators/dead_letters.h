// Dead letters of share groups (KIP-1191): copies of records that a group has given up, in a topic of its choice.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "coordinators/peer_connections.h"
#include "replicas/partition.h"
#include "share/record_state.h"

namespace moldau::coordinators {

// Creates a topic that the coordinators need, unless it exists. Called on any shard.
using CreateTopic = std::function<runtime::task<void>(std::string name)>;

// Writes letters for the first of `records`, which are in `partition`, and returns once these are committed: the offset
// behind them, where to go on. A letter's headers say where the record is and why it was given up; with
// errors.deadletterqueue.copy.record.enable it also has the record's key, value and headers. Returns what an operator
// must do if it cannot write. With errors.deadletterqueue.auto.create.topics.enable, it creates the topic.
//
// On the partition's home shard. After a failure the letters may be there already; they are written again.
[[nodiscard]] runtime::task<result<int64_t, std::string>> write_dead_letters(
    const replicas::Replicas& replicas, PeerConnections& peers, const CreateTopic& create_topic, std::string group,
    std::shared_ptr<replicas::Partition> partition, share::StateBatch records, bool was_rejected);

}  // namespace moldau::coordinators
