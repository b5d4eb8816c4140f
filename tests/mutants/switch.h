// The switch in the patched copy of the sources: the environment variable MOLDAU_MUTANT names the mutant that is on.
#pragma once

#include <cstdlib>
#include <cstring>

namespace moldau {
inline const char* const active_mutant = std::getenv("MOLDAU_MUTANT");
}

#define MOLDAU_MUTANT(name) (::moldau::active_mutant != nullptr && std::strcmp(::moldau::active_mutant, name) == 0)
