// Builds the requests that a combined node sends to its own controller to register itself and its supported features,
// and the bootstrap records of a new cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "metadata/image.h"
#include "metadata/metadata_record.h"
#include "protocol/messages/broker_registration_request.h"
#include "protocol/messages/controller_registration_request.h"

namespace moldau::controller {

struct LocalNode {
  int32_t node_id = 1;
  std::string cluster_id;
  Uuid incarnation_id;                        // unique per process start
  std::vector<metadata::Endpoint> endpoints;  // advertised listeners of the broker or the controller
  std::optional<std::string> rack;
  std::vector<Uuid> log_dirs;
};

// `previous_broker_epoch` comes from .kafka_cleanshutdown; -1 after an unclean shutdown.
[[nodiscard]] protocol::BrokerRegistrationRequest broker_registration(const LocalNode& node,
                                                                      int64_t previous_broker_epoch);
[[nodiscard]] protocol::ControllerRegistrationRequest controller_registration(const LocalNode& node);

// The FeatureLevelRecords that a new cluster begins with, as written by `kafka-storage format`.
[[nodiscard]] metadata::MetadataRecords bootstrap_records();

}  // namespace moldau::controller
