// The `uniform` assignor; see assignor.h. Returns each member's partitions, in input order.
#pragma once

#include <vector>

#include "groups/assignors/assignor.h"

namespace moldau::groups {

[[nodiscard]] std::vector<Partitions> assign_uniform(const AssignorInput& input);

}  // namespace moldau::groups
