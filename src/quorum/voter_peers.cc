#include "quorum/voter_peers.h"

#include <fmt/format.h>

namespace moldau::quorum {

using runtime::task;

task<std::shared_ptr<client::BrokerConnection>> VoterPeers::connect(raft::Server server) {
  if (stopping_) co_return nullptr;
  ControllerConnection& peer =
      peers_
          .try_emplace(server.id, environment_,
                       client::ConnectionOptions{.client_id = fmt::format("raft-voter-{}", local_id_),
                                                 .connect_timeout_ms = request_timeout_ms_,
                                                 .request_timeout_ms = request_timeout_ms_,
                                                 .security = security_})
          .first->second;
  const auto opened = co_await peer.connect_to(std::move(server));
  co_return opened ? *opened : nullptr;
}

task<void> VoterPeers::stop() {
  stopping_ = true;
  for (auto& [id, peer] : peers_) peer.close();
  for (auto& [id, peer] : peers_) co_await peer.join();
}

}  // namespace moldau::quorum
