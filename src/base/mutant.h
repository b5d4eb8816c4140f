// Mutants: faults planted on purpose, to prove that the tests find them.
//
// `if (MOLDAU_MUTANT("crc-unchecked")) return;` is true in a test program while the environment variable MOLDAU_MUTANT
// holds that name. The program `moldau` lacks the code that sets active_mutant (tests/programs/select_mutant.cc), and
// packages are compiled without mutants. Place a mutant beside the line that it breaks, and add it to
// tests/data/mutants.
#pragma once

#include <string_view>

namespace moldau {

// Null, or the name of the mutant that is on. Constant once main() has begun.
extern const char* active_mutant;

[[nodiscard, gnu::cold]] bool is_active_mutant(std::string_view name);

}  // namespace moldau

#ifdef MOLDAU_MUTANTS
#define MOLDAU_MUTANT(name) (::moldau::active_mutant != nullptr && ::moldau::is_active_mutant(name))
#else
#define MOLDAU_MUTANT(name) (false)
#endif
