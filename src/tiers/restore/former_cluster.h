// Looks for signs that the cluster that wrote to a store is still running.
#pragma once

#include "client/connection.h"
#include "tiers/bucket/inventory.h"

namespace moldau::tiers {

struct FormerClusterQuery {
  const Inventory& inventory;
  std::vector<runtime::Address> brokers;
  client::ConnectionOptions connection;
  int64_t quiet_ms = 0;  // for how long the store must not change
};

// Describes the sign; null if there is none. A cluster writes only now and then, and a running one may be unreachable
// from here, so this checks both the brokers and the store.
runtime::task<log_result<std::optional<std::string>>> find_sign_of_life(runtime::Environment& environment,
                                                                        objects::ObjectStore& store,
                                                                        FormerClusterQuery query);

}  // namespace moldau::tiers
