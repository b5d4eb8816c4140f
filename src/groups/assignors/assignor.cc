#include "groups/assignors/assignor.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "groups/assignors/range_assignor.h"
#include "groups/assignors/uniform_assignor.h"

namespace moldau::groups {

std::optional<Assignor> find_assignor(std::string_view name) {
  for (const Assignor assignor : {Assignor::uniform, Assignor::range})
    if (name == name_of(assignor)) return assignor;
  return std::nullopt;
}

std::string_view name_of(Assignor assignor) { return assignor == Assignor::uniform ? "uniform" : "range"; }

std::vector<PartitionsPtr> assign(Assignor assignor, const AssignorInput& input) {
  MOLDAU_ASSERT(std::ranges::is_sorted(input.members, std::less_equal<>(), &SubscribedMember::id));
  std::vector<Partitions> next = assignor == Assignor::uniform ? assign_uniform(input) : assign_range(input);
  std::vector<PartitionsPtr> result;
  result.reserve(next.size());
  for (std::size_t i = 0; i < next.size(); ++i) {
    const PartitionsPtr& current = input.members[i].current;
    result.push_back(next[i] == *current ? current : std::make_shared<const Partitions>(std::move(next[i])));
  }
  return result;
}

}  // namespace moldau::groups
