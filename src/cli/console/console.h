// Console: the web page of a node, and its API. It is a Kafka client of the node, on a thread of its own, and sees and
// changes only what the listener lets its user.
//
// access.h says who may use it, and request_budget.h bounds its memory. The HTTP server keeps foreign pages out.
#pragma once

#include <memory>

#include "admin/pages.h"
#include "server/node.h"

namespace moldau::cli::console {

// `node` must outlive it. The thread starts with the first question.
[[nodiscard]] std::unique_ptr<admin::Pages> make_console(server::Node& node, const metadata::LoadedConfig& config);

}  // namespace moldau::cli::console
