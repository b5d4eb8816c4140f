// Linked into every test program, but never into moldau. Enables the mutant named by MOLDAU_MUTANT.
#include <cstdlib>

#include "base/mutant.h"

[[gnu::constructor]] static void select_mutant() { moldau::active_mutant = std::getenv("MOLDAU_MUTANT"); }
