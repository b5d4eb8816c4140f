// Matches a client-supplied regular expression against many names. The worst-case cost is the program size times the
// total name length, so matching runs off the shard, in slices that interleave with other clients' jobs. A shard
// submits one slice at a time, so that a compressed batch never has to wait for many slices.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/request.h"

namespace moldau::broker {

// Returns the next name, or null at the end. It is called on another thread.
using NextName = std::function<const std::string*()>;

// Returns the names that fully match, in input order. Returns null if the pattern is invalid or too expensive, or if
// the connection has closed.
[[nodiscard]] runtime::task<std::optional<std::vector<std::string>>> match_names(const RequestContext& context,
                                                                                 std::string_view pattern,
                                                                                 NextName next);

}  // namespace moldau::broker
