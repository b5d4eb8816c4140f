// How long a client is throttled, in the frame of any response (KIP-219).
#pragma once

#include <cstdint>

namespace moldau::protocol {

// The first version of an API whose responses begin with the throttle time; -1 if none do. Generated from schema/. In
// few responses, such as Produce's, it comes later.
[[nodiscard]] int16_t first_version_with_throttle_time(int16_t api_key);

}  // namespace moldau::protocol
