// NodeSecurity: how each listener protects its connections, and how this node connects to others.
//
// Owned by the node. Made before anything else, loaded on shard 0 before the first connection, then read on every
// shard. The certificates may be replaced while the node runs.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics.h"
#include "client/security.h"
#include "metadata/config/load_node_config.h"
#include "runtime/file.h"
#include "runtime/periodic_work.h"
#include "runtime/signal.h"
#include "security/principal_mapping.h"
#include "security/sasl_listener.h"
#include "server/identity_providers.h"
#include "tls/context.h"

namespace moldau::server {

struct ListenerSecurity {
  metadata::SecurityProtocol protocol = metadata::SecurityProtocol::plaintext;
  std::shared_ptr<tls::Context> tls;  // null: plain text
  security::PrincipalMapping certificate_names;
  std::string mapping_rules;       // as text
  security::SaslListenerPtr sasl;  // null: no SASL
};

class NodeSecurity {
 public:
  // `cluster_id` is asked when clients log in.
  NodeSecurity(const metadata::NetworkConfig& network, std::function<std::string()> cluster_id);

  // Reads all certificates and keys. The error is a sentence that names the key and the file, and says what to do.
  [[nodiscard]] runtime::task<result<void, std::string>> load(runtime::Environment& environment,
                                                              const metadata::ConfigMap& config);

  // From now on, loads certificates again when their files change, and warns before they expire.
  void watch(runtime::Environment& environment);
  // Whether the node could go by this effective configuration: its TLS settings are valid, and the files that they name
  // are there. The error is that of load(). From any shard.
  [[nodiscard]] runtime::task<result<void, std::string>> check(runtime::Environment& environment,
                                                               const metadata::ConfigMap& config) const;
  // Loads what has changed in the node's effective configuration, or in a file. If that fails, the former certificates
  // stay, and the log says why.
  [[nodiscard]] runtime::task<void> update(runtime::Environment& environment, metadata::ConfigMap config);
  [[nodiscard]] runtime::task<void> stop();

  [[nodiscard]] const ListenerSecurity& of(std::string_view listener_name) const;
  // The certificates that expire within 30 days, a sentence each. From any thread.
  [[nodiscard]] std::vector<std::string> problems(int64_t now_ms) const;
  // When they expire. From any thread.
  [[nodiscard]] MetricFamily describe() const;
  [[nodiscard]] client::SecurityPtr to_brokers() const { return to_brokers_.security; }
  [[nodiscard]] client::SecurityPtr to_controllers() const { return to_controllers_.security; }

 private:
  // With the settings of the listener that the others have by this name, as in Kafka.
  struct Peers {
    std::string listener_name;
    client::SecurityPtr security;
  };
  struct Loadable {
    std::string listener_name;
    tls::Context* context;
    tls::Side side;
    std::string_view purpose;  // for the log
  };
  [[nodiscard]] std::vector<Loadable> loadable() const;
  [[nodiscard]] runtime::task<result<void, std::string>> load_sasl(runtime::Environment& environment,
                                                                   const metadata::ConfigMap& config);
  void warn_of_expiry(int64_t now_ms);
  static Peers peers(const std::string& listener_name, metadata::SecurityProtocol protocol);

  std::function<std::string()> cluster_id_;
  std::vector<metadata::ListenerEndpoint> advertised_;
  std::map<std::string, ListenerSecurity, std::less<>> listeners_;
  Peers to_brokers_;
  Peers to_controllers_;
  std::unique_ptr<IdentityProviders> identity_providers_;
  metadata::ConfigMap config_;  // of the last load
  int64_t warned_ms_ = 0;       // when the log last warned of certificates that expire
  runtime::Mutex loading_;
  runtime::PeriodicWork watch_;
};

}  // namespace moldau::server
