// Clients: the client processes of a simulation run, each on its own machine. A killed client is restarted after a
// delay.
//
// Owned by the scenario; must stay alive for the whole run.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/simulated/world.h"

namespace moldau::sim {

class Clients {
 public:
  using Main = runtime::simulated::World::Main;

  explicit Clients(runtime::simulated::World& world) : world_(world) {}

  // Adds a client and starts it. If it is a group member (`is_member`), it may stay down permanently after being
  // killed, as long as another member remains.
  void add(const std::string& host, Main main, bool is_member = false);
  void kill(const std::string& host);
  // From now on, killed clients are not restarted.
  void disable_restarts() { may_restart_ = false; }

  [[nodiscard]] std::vector<std::string> hosts() const;
  [[nodiscard]] bool is_running(const std::string& host) const { return clients_.at(host).machine->is_running(); }
  [[nodiscard]] bool is_any_running() const;

 private:
  struct Client {
    runtime::simulated::Node* machine = nullptr;
    Main main;
    bool is_member = false;
  };
  void boot(const Client& client) { world_.boot(*client.machine, client.main); }

  runtime::simulated::World& world_;
  std::map<std::string, Client> clients_;  // by host
  int remaining_members_ = 0;
  bool may_restart_ = true;
};

}  // namespace moldau::sim
