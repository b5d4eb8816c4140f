#include "base/mutant.h"

namespace moldau {

const char* active_mutant = nullptr;

bool is_active_mutant(std::string_view name) { return name == active_mutant; }

}  // namespace moldau
