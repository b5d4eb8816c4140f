// Record batches that a leader may accept: small on the wire, but as large or unusual as possible once decompressed.
#pragma once

#include <array>
#include <string_view>

#include "base/bytes.h"
#include "fuzz/scenarios.h"
#include "runtime/simulated/random.h"

namespace moldau::sim::fuzz {

// Each kind is named after the part of the batch that is extreme. A node with little memory should accept the regular
// kinds and reject the "huge-" kinds.
inline constexpr std::array extreme_batch_kinds{"value",           "huge-value",   "headers",        "huge-headers",
                                                "records",         "huge-records", "offsets-repeat", "offsets-leap",
                                                "times-alternate", "times-largest"};

// `kind` is one of `extreme_batch_kinds`; any other value yields a few small records. A transactional batch uses the
// $producerId and $producerEpoch variables.
[[nodiscard]] Bytes make_batch(std::string_view kind, bool is_transactional, const Values& variables, int64_t now_ms,
                               runtime::simulated::Random& random);

}  // namespace moldau::sim::fuzz
