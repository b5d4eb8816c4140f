// Door: the listener through which the console reaches its own node, and who may use it.
//
// The console gives nobody more than this listener does. If one asks for a password, so does the console.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "metadata/config/load_node_config.h"
#include "runtime/network.h"

namespace moldau::cli::console {

struct Door {
  runtime::Address address;
  bool has_tls = false;
  std::vector<std::string> mechanisms;  // with which one logs in; empty: without a login
  // Whether other machines get in without a password as well.
  bool is_open_to_all = false;
};

// `bound` are the addresses of the broker's listeners, in their order. Null if each listener needs a certificate or a
// login that a page cannot give.
[[nodiscard]] std::optional<Door> choose_door(const metadata::NodeConfig& node, const metadata::ConfigMap& given,
                                              const std::vector<runtime::Address>& bound);

}  // namespace moldau::cli::console
