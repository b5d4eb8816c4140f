// Console: the web page of a node, and its API. It is a Kafka client of the node, on a thread of its own, and sees and
// changes only what the listener lets its user.
//
// Guards against other web pages in the same browser: what changes something needs a header that only the page's own
// scripts can set, and the server must have been called by an address or by this machine's name.
#pragma once

#include <memory>

#include "admin/pages.h"
#include "server/node.h"

namespace moldau::cli::console {

// `node` must outlive it. The thread starts with the first question.
[[nodiscard]] std::unique_ptr<admin::Pages> make_console(server::Node& node, const metadata::LoadedConfig& config);

}  // namespace moldau::cli::console
