// Linked into every test program, and never into moldau: switches on the mutant that MOLDAU_MUTANT names.
#include <cstdlib>

#include "base/mutant.h"

[[gnu::constructor]] static void select_mutant() { moldau::active_mutant = std::getenv("MOLDAU_MUTANT"); }
