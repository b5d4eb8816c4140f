// BrokerWatch: detects broker crashes immediately by keeping an idle connection to each broker. With heartbeats alone,
// detection takes a full session timeout (KIP-631).
//
// Every controller runs a watch, so that a new active controller knows which brokers failed along with its predecessor.
// Runs on the quorum shard.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "metadata/image.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::quorum {

class BrokerWatch {
 public:
  enum class State : uint8_t {
    unknown,       // never reached: from this node, the address may be invalid or resolve to another host
    connected,     // as of the last check
    disconnected,  // the broker closed the connection and may have restarted
    dead,          // the broker's port also refuses new connections
  };

  // `self` is the local node ID, which is not watched. `on_change` is called when a broker disconnects or is found
  // dead.
  BrokerWatch(runtime::Environment& environment, int32_t self, std::function<void()> on_change)
      : environment_(environment), self_(self), on_change_(std::move(on_change)) {}

  // Watches the unfenced brokers in the image.
  void update(const metadata::MetadataImage& image);
  // The state of the incarnation that registered with this broker epoch.
  [[nodiscard]] State state_of(int32_t broker, int64_t epoch) const;
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct WatchedBroker {
    int64_t epoch = -1;
    runtime::Address address;
    State state = State::unknown;
    std::unique_ptr<runtime::Connection> connection;
    std::unique_ptr<runtime::Connection> next;  // opened before `connection` is closed
    bool is_canceled = false;
  };
  runtime::task<void> watch(int32_t id, std::shared_ptr<WatchedBroker> broker);
  runtime::task<void> renew(std::shared_ptr<WatchedBroker> broker);
  void transition_to(WatchedBroker& broker, State state);
  static void cancel(WatchedBroker& broker);

  runtime::Environment& environment_;
  int32_t self_;
  std::function<void()> on_change_;
  std::map<int32_t, std::shared_ptr<WatchedBroker>> brokers_;
  std::map<int32_t, runtime::Address> last_addresses_;  // the last address at which any incarnation was reached
  runtime::Signal stop_requested_;
  bool stopping_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::quorum
