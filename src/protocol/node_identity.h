// How the nodes of a cluster introduce themselves to each other. See docs/internals/access.md.
#pragma once

#include <string_view>

namespace moldau::protocol {

// The client software name (KIP-511) of every connection from one node to another.
inline constexpr std::string_view node_software_name = "moldau-node";

// The controller's balancer appends the quorum epoch to this client id. Its requests go through a broker, which
// forwards the id, so that a later controller can fence them.
inline constexpr std::string_view balancer_client_id_prefix = "moldau-balancer-epoch-";

}  // namespace moldau::protocol
