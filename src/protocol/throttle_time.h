// Locates throttle_time_ms in an encoded response of any API (KIP-219).
#pragma once

#include <cstdint>

namespace moldau::protocol {

// The first version of an API whose responses start with the throttle time, or -1 if none do. Generated from schema/.
// In a few responses, such as Produce, the field comes later.
[[nodiscard]] int16_t first_version_with_throttle_time(int16_t api_key);

}  // namespace moldau::protocol
