// Matches a client's regular expression against many names. That takes up to the size of its program times the length
// of the names, so it leaves the shard, in slices between which the jobs of other clients run. A shard submits
// one slice at a time, so that a compressed batch never queues behind many.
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

// Returns the names that match as a whole, in their order. Null if the pattern is invalid or too expensive, and if the
// connection has closed.
[[nodiscard]] runtime::task<std::optional<std::vector<std::string>>> match_names(const RequestContext& context,
                                                                                 std::string_view pattern,
                                                                                 NextName next);

}  // namespace moldau::broker
