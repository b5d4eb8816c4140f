// BrokerMonitor: detects broker crashes immediately by keeping an idle connection to each broker. With heartbeats
// alone, detection takes a full session timeout (KIP-631).
//
// Standby controllers also run a monitor, so that a new active controller knows which brokers failed along with the
// previous active controller. Runs on the quorum shard.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "metadata/image.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::quorum {

class BrokerMonitor {
 public:
  enum class State : uint8_t {
    unknown,       // never connected; the broker's address may not be usable from this node
    connected,     // the connection was open at the last check
    disconnected,  // the broker closed the connection and may have restarted
    dead,          // a previously reachable broker now refuses connections
  };

  // The local node, `local_id`, is not monitored. `on_change` is called when a broker disconnects or is found dead.
  BrokerMonitor(runtime::Environment& environment, int32_t local_id, std::function<void()> on_change)
      : environment_(environment), local_id_(local_id), on_change_(std::move(on_change)) {}

  // Watches the unfenced brokers in the image.
  void update(const metadata::MetadataImage& image);
  // Returns the state of the broker incarnation that registered with this broker epoch.
  [[nodiscard]] State state_of(int32_t broker, int64_t epoch) const;
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct WatchedBroker {
    int64_t epoch = -1;
    runtime::Address address;
    State state = State::unknown;
    std::unique_ptr<runtime::Connection> connection;
    std::unique_ptr<runtime::Connection> next_connection;  // replaces `connection`, and is opened before that is closed
    runtime::StopToken stop;
  };
  runtime::task<void> watch(int32_t id, std::shared_ptr<WatchedBroker> broker);
  runtime::task<void> renew_connection(std::shared_ptr<WatchedBroker> broker);
  void transition_to(WatchedBroker& broker, State state);
  static void cancel(WatchedBroker& broker);

  runtime::Environment& environment_;
  int32_t local_id_;
  std::function<void()> on_change_;
  std::map<int32_t, std::shared_ptr<WatchedBroker>> brokers_;
  std::map<int32_t, runtime::Address> last_addresses_;  // by broker ID: the address of the last successful connection
  runtime::Scope background_;
};

}  // namespace moldau::quorum
