#include "clients.h"

#include <algorithm>

namespace moldau::sim {

void Clients::add(const std::string& host, Main main, bool is_member) {
  const Client& client = clients_[host] = {&world_.add_node(host), std::move(main), is_member};
  if (is_member) ++remaining_members_;
  boot(client);
}

void Clients::kill(const std::string& host) {
  const Client& client = clients_.at(host);
  if (!client.machine->is_running()) return;
  world_.kill(*client.machine);
  if (client.is_member && remaining_members_ > 1 && world_.random().chance(0.3)) {
    --remaining_members_;
    return;
  }
  world_.after(world_.random().between(50'000, 3'000'000), [this, &client] {
    if (may_restart_) boot(client);
  });
}

std::vector<std::string> Clients::hosts() const {
  std::vector<std::string> hosts;
  for (const auto& [host, client] : clients_) hosts.push_back(host);
  return hosts;
}

bool Clients::is_any_running() const {
  return std::ranges::any_of(clients_, [](const auto& client) { return client.second.machine->is_running(); });
}

}  // namespace moldau::sim
