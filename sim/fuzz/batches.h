// Record batches that a leader may accept, small on the wire and as large or as odd as possible inside.
#pragma once

#include <array>
#include <string_view>

#include "base/bytes.h"
#include "fuzz/stories.h"
#include "runtime/simulated/random.h"

namespace moldau::sim::fuzz {

// Each is what its name says, in the two sizes that a node with little memory takes and does not take.
inline constexpr std::array extreme_batch_kinds{"value",           "huge-value",   "headers",        "huge-headers",
                                                "records",         "huge-records", "offsets-repeat", "offsets-leap",
                                                "times-alternate", "times-largest"};

// `kind` is one of those, or anything else for a few small records. A transactional batch is of $producerId.
[[nodiscard]] Bytes make_batch(std::string_view kind, bool is_transactional, const Values& known, int64_t now_ms,
                               runtime::simulated::Random& random);

}  // namespace moldau::sim::fuzz
