// Counts a thread's steps through the collections that grow with a cluster. Unlike time, the count is the same in every
// run, so the simulator can tell whether the work of an event loop iteration grows with what exists.
#pragma once

#include <cstdint>

namespace moldau {

inline thread_local uint64_t work_steps = 0;

}  // namespace moldau
