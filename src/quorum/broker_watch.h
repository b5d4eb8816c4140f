// BrokerWatch: notices at once that a broker's process has died, by an idle connection to each broker. Heartbeats alone
// take a whole session (KIP-631).
//
// Every controller watches, so that the next active one knows who died with the last. Lives on the quorum's shard.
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
    unknown,    // this node has never reached it there: its address may mean nothing here, or another host
    connected,  // or it was a moment ago
    lost,       // it closed the connection: its process may have been replaced
    gone,       // and its port refuses new ones
  };

  // `self` is this node, which is not watched. `on_change` is called when a broker is lost or gone.
  BrokerWatch(runtime::Environment& environment, int32_t self, std::function<void()> on_change)
      : environment_(environment), self_(self), on_change_(std::move(on_change)) {}

  // Watches the brokers that are not fenced.
  void update(const metadata::MetadataImage& image);
  // Of the process that registered with this epoch.
  [[nodiscard]] State state_of(int32_t broker, int64_t epoch) const;
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct Watched {
    int64_t epoch = -1;
    runtime::Address address;
    State state = State::unknown;
    std::unique_ptr<runtime::Connection> connection;
    std::unique_ptr<runtime::Connection> next;  // opened before `connection` is closed
    bool is_over = false;
  };
  runtime::task<void> watch(int32_t id, std::shared_ptr<Watched> broker);
  runtime::task<void> renew(std::shared_ptr<Watched> broker);
  void enter(Watched& broker, State state);
  static void end(Watched& broker);

  runtime::Environment& environment_;
  int32_t self_;
  std::function<void()> on_change_;
  std::map<int32_t, std::shared_ptr<Watched>> brokers_;
  std::map<int32_t, runtime::Address> reached_;  // where each broker was reached last, by whichever of its processes
  runtime::Signal stop_asked_;
  bool stopping_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::quorum
