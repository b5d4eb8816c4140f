// Record batches that a leader may accept: small on the wire, but as large or unusual as possible once decompressed.
#pragma once

#include <array>
#include <string_view>

#include "base/bytes.h"
#include "fuzz/scenarios.h"
#include "runtime/simulated/random.h"

namespace moldau::sim::fuzz {

// Each kind names the extreme part. A node with little memory accepts the regular sizes and rejects the huge ones.
inline constexpr std::array extreme_batch_kinds{"value",           "huge-value",   "headers",        "huge-headers",
                                                "records",         "huge-records", "offsets-repeat", "offsets-leap",
                                                "times-alternate", "times-largest"};

// `kind` is one of the above; any other value gives a few small records. A transactional batch uses $producerId.
[[nodiscard]] Bytes make_batch(std::string_view kind, bool is_transactional, const Values& variables, int64_t now_ms,
                               runtime::simulated::Random& random);

}  // namespace moldau::sim::fuzz
