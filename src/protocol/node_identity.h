// How the nodes of a cluster introduce themselves to each other. See docs/internals/access.md.
#pragma once

#include <string_view>

namespace moldau::protocol {

// The client software name (KIP-511) of every connection from one node to another.
inline constexpr std::string_view node_software_name = "moldau-node";

}  // namespace moldau::protocol
