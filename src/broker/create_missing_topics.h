// Creates topics on demand: those that a Metadata request names (auto.create.topics.enable), and the coordinators' own.
#pragma once

#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/request.h"

namespace moldau::broker {

// Creates the topics that do not exist, with the node's defaults for ordinary topics and for coordinators' topics.
// Returns when every shard knows them. Errors, such as an invalid name, are only logged. `requester`: the client whose
// quota they count for; null for coordinators' topics, and for those of dead letters.
runtime::task<void> create_missing_topics(Broker& broker, std::vector<std::string> names,
                                          const controller::Requester* requester = nullptr);

}  // namespace moldau::broker
