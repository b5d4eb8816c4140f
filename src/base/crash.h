// Reports a crash on standard error: the lines that were not logged yet, the cause, the build and the stack.
// docs/operations.md shows how to resolve the addresses.
#pragma once

#include <string>
#include <string_view>

namespace moldau {

// Reports fatal signals from now on; `build` names this program. Does nothing under a sanitizer, which reports them
// itself.
void report_crashes(const std::string& build);
// Gives the calling thread a stack on which even an overflow of its own can be reported.
void reserve_crash_stack();
// Reports `cause`, and ends the process with `signal`.
[[noreturn]] void crash(std::string_view cause, int signal);

}  // namespace moldau
