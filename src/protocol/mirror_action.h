// The values of AlterMirrorRequest::action.
#pragma once

#include <cstdint>

namespace moldau::protocol {

enum class MirrorAction : int8_t {
  create = 0,
  update = 1,
  pause = 2,
  resume = 3,
  stop = 4,
  fail_over = 5,  // like stop, but the source may have records that were not copied
  start = 6,      // makes existing topics read-only, and mirrors them
  recover = 7,
  remove = 8,
  sync = 9,            // from brokers only
  rewind_groups = 10,  // to each broker, with the truncations of `recover`; the moved groups are in the notes
};

}  // namespace moldau::protocol
