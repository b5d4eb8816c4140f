// NodeSecurity: the TLS and SASL configuration of each listener and of this node's outbound connections.
//
// Owned by the node and created first. Loaded and updated on shard 0 by one task at a time, and read on every shard.
// Certificates and client authentication can change at run time. Inter-node authentication cannot change, because a
// node must authenticate before it can fetch the metadata that holds the dynamic configs.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics.h"
#include "client/security.h"
#include "server/network/listener_security.h"

namespace moldau::server {

class NodeSecurity {
 public:
  using Status = result<void, std::string>;  // the error names the config key and includes advice

  // `network` must outlive this object. `cluster_id` is called during client authentication.
  NodeSecurity(runtime::Environment& environment, const metadata::NetworkConfig& network,
               std::function<std::string()> cluster_id);

  // Loads all certificates and keys for the static configuration.
  [[nodiscard]] runtime::task<Status> load(const metadata::ConfigMap& static_config);
  // Checks whether update() would succeed. `listeners` are the broker listeners.
  [[nodiscard]] runtime::task<Status> check(std::vector<metadata::ListenerEndpoint> listeners,
                                            metadata::EffectiveConfig config) const;
  // Adds new listeners, and reloads changed configs and files. Returns one message per failure; on failure, an existing
  // listener is left unchanged and a new one is not added.
  [[nodiscard]] runtime::task<std::vector<std::string>> update(std::vector<metadata::ListenerEndpoint> listeners,
                                                               metadata::EffectiveConfig config);
  [[nodiscard]] runtime::task<void> remove(std::string listener_name);
  [[nodiscard]] runtime::task<void> stop();

  // The following functions are thread-safe.
  [[nodiscard]] ListenerSecurityPtr for_listener(
      std::string_view listener_name) const;  // null if there is no such listener
  [[nodiscard]] bool uses_certificates() const;
  // One message per certificate that expires within 30 days.
  [[nodiscard]] std::vector<std::string> problems(int64_t now_ms) const;
  [[nodiscard]] MetricFamily collect_metrics() const;  // certificate expiry times
  [[nodiscard]] client::SecurityPtr to_brokers() const { return to_brokers_.security; }
  [[nodiscard]] client::SecurityPtr to_controllers() const { return to_controllers_.security; }

 private:
  using ByName = std::map<std::string, ListenerSecurityPtr, std::less<>>;

  // As in Kafka, outbound connections use the local settings for the target listener's name.
  struct PeerSecurity {
    PeerSecurity(std::string name, metadata::SecurityProtocol listener_protocol, std::string_view key);

    std::string listener_name;
    metadata::SecurityProtocol protocol;
    std::string_view mechanism_key;
    client::SecurityPtr security;
    metadata::ConfigMap authentication;  // the authentication_settings() of the static config
  };

  [[nodiscard]] Status load_credentials(PeerSecurity& peers, const metadata::ConfigMap& static_config);
  [[nodiscard]] Status check_inter_node_authentication(const metadata::ConfigMap& config,
                                                       std::string_view listener_name) const;
  [[nodiscard]] runtime::task<Status> set_listener(metadata::ListenerEndpoint listener,
                                                   const metadata::EffectiveConfig& config);
  [[nodiscard]] runtime::task<Status> reload_certificates(tls::Context& context, tls::Settings settings,
                                                          std::string listener_name, std::string_view purpose);
  [[nodiscard]] runtime::task<void> replace(std::string listener_name, ListenerSecurityPtr security);
  [[nodiscard]] std::vector<metadata::ListenerEndpoint> with_controllers(
      std::vector<metadata::ListenerEndpoint> listeners) const;

  runtime::Environment& environment_;
  const metadata::NetworkConfig& network_;
  std::function<std::string()> cluster_id_;
  std::atomic<std::shared_ptr<const ByName>> listeners_{std::make_shared<const ByName>()};
  PeerSecurity to_brokers_;
  PeerSecurity to_controllers_;
};

}  // namespace moldau::server
