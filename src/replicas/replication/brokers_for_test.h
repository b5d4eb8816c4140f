// Test support: an in-memory set of broker registrations.
#pragma once

#include <map>

#include "replicas/replication/leader_replica.h"

namespace moldau::replication {

class KnownBrokers : public Brokers {
 public:
  [[nodiscard]] std::optional<BrokerRegistration> find(int32_t broker) const override {
    const auto found = registrations_.find(broker);
    return found == registrations_.end() ? std::nullopt : std::optional(found->second);
  }
  // Adds or modifies a registration.
  BrokerRegistration& operator[](int32_t broker) { return registrations_[broker]; }

 private:
  std::map<int32_t, BrokerRegistration> registrations_;
};

}  // namespace moldau::replication
