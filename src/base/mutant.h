// Mutants: deliberately injected bugs, used to verify that the tests catch them (mutation testing).
//
// In `if (MOLDAU_MUTANT("crc-unchecked")) return;`, the condition is true in a test binary if the MOLDAU_MUTANT
// environment variable is set to that name. The `moldau` binary does not link the code that sets active_mutant
// (tests/programs/select_mutant.cc), and release packages are compiled without mutants. Place a mutant next to the line
// that it breaks, and list its name in tests/data/mutants.
#pragma once

#include <string_view>

namespace moldau {

// The name of the active mutant, or null. Constant once main() has started.
extern const char* active_mutant;

[[nodiscard, gnu::cold]] bool is_active_mutant(std::string_view name);

}  // namespace moldau

#ifdef MOLDAU_MUTANTS
#define MOLDAU_MUTANT(name) (::moldau::active_mutant != nullptr && ::moldau::is_active_mutant(name))
#else
#define MOLDAU_MUTANT(name) (false)
#endif
