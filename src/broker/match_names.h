// Matches a client-supplied regular expression against many names. The worst-case cost is the compiled regex size times
// the total name length, so matching runs on a worker thread, in short slices that interleave with other clients' jobs.
// A shard submits one slice at a time, because the same threads process compressed batches, whose appends would
// otherwise queue up after many slices.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/request.h"

namespace moldau::broker {

// Returns the next name to match, or null after the last name. Called on a worker thread.
using NameSupplier = std::function<const std::string*()>;

// Returns the names that fully match, in input order. Returns null if the pattern is invalid or too expensive, or if
// the connection has closed.
[[nodiscard]] runtime::task<std::optional<std::vector<std::string>>> match_names(const RequestContext& context,
                                                                                 std::string_view pattern,
                                                                                 NameSupplier next);

}  // namespace moldau::broker
