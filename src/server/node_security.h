// NodeSecurity: how each listener protects its connections, and how this node connects to others.
//
// Owned by the node. Made before anything else, loaded and updated on shard 0 by one task at a time, and read on every
// shard. The certificates, and how clients authenticate, may change while the node runs. How nodes authenticate at each
// other may not: they need that to read the metadata.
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
#include "server/listener_security.h"

namespace moldau::server {

class NodeSecurity {
 public:
  using Done = result<void, std::string>;  // the error is a sentence that names the key, and says what to do

  // `network` must outlive this. `cluster_id` is asked when clients log in.
  NodeSecurity(runtime::Environment& environment, const metadata::NetworkConfig& network,
               std::function<std::string()> cluster_id);

  // Reads all certificates and keys for the configuration of the node's file.
  [[nodiscard]] runtime::task<Done> load(const metadata::ConfigMap& file);
  // Whether update() would succeed. `listeners`: those for clients.
  [[nodiscard]] runtime::task<Done> check(std::vector<metadata::ListenerEndpoint> listeners,
                                          metadata::EffectiveConfig config) const;
  // Adds the listeners that are new, and loads what has changed in the configuration or in a file. Returns what failed,
  // a sentence each: an existing listener then stays as it was, and a new one is not added.
  [[nodiscard]] runtime::task<std::vector<std::string>> update(std::vector<metadata::ListenerEndpoint> listeners,
                                                               metadata::EffectiveConfig config);
  [[nodiscard]] runtime::task<void> remove(std::string listener_name);
  [[nodiscard]] runtime::task<void> stop();

  // These from any thread.
  [[nodiscard]] ListenerSecurityPtr of(std::string_view listener_name) const;  // null: there is no such listener
  [[nodiscard]] bool uses_certificates() const;
  // The certificates that expire within 30 days, a sentence each.
  [[nodiscard]] std::vector<std::string> problems(int64_t now_ms) const;
  [[nodiscard]] MetricFamily describe() const;  // when they expire
  [[nodiscard]] client::SecurityPtr to_brokers() const { return to_brokers_.security; }
  [[nodiscard]] client::SecurityPtr to_controllers() const { return to_controllers_.security; }

 private:
  using ByName = std::map<std::string, ListenerSecurityPtr, std::less<>>;

  // With the settings of the listener that the others have by this name, as in Kafka.
  struct Peers {
    Peers(std::string name, metadata::SecurityProtocol of_listener, std::string_view key);

    std::string listener_name;
    metadata::SecurityProtocol protocol;
    std::string_view mechanism_key;
    client::SecurityPtr security;
    metadata::ConfigMap authentication;  // the authentication_settings() of the file
  };

  [[nodiscard]] Done load_credentials(Peers& peers, const metadata::ConfigMap& file);
  [[nodiscard]] Done check_authentication_of_nodes(const metadata::ConfigMap& config,
                                                   std::string_view listener_name) const;
  [[nodiscard]] runtime::task<Done> set_listener(metadata::ListenerEndpoint listener,
                                                 const metadata::EffectiveConfig& config);
  [[nodiscard]] runtime::task<Done> reload_certificates(tls::Context& context, tls::Settings settings,
                                                        std::string listener_name, std::string_view purpose);
  [[nodiscard]] runtime::task<void> replace(std::string listener_name, ListenerSecurityPtr security);
  [[nodiscard]] std::vector<metadata::ListenerEndpoint> with_controllers(
      std::vector<metadata::ListenerEndpoint> listeners) const;

  runtime::Environment& environment_;
  const metadata::NetworkConfig& network_;
  std::function<std::string()> cluster_id_;
  std::atomic<std::shared_ptr<const ByName>> listeners_{std::make_shared<const ByName>()};
  Peers to_brokers_;
  Peers to_controllers_;
};

}  // namespace moldau::server
