// Auto-creates topics: those in a Metadata request (auto.create.topics.enable) and the coordinators' internal topics.
#pragma once

#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/request.h"

namespace moldau::broker {

// Creates the topics that do not exist, using the node's defaults for regular and internal topics. Returns once the
// topics are visible on every shard. Errors, such as an invalid name, are only logged. `requester` is the client whose
// controller mutation quota is charged, or null for internal and dead-letter topics.
runtime::task<void> create_missing_topics(Broker& broker, std::vector<std::string> names,
                                          const controller::Requester* requester = nullptr);

}  // namespace moldau::broker
