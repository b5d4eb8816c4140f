// The owner of an acquisition lock in a share group.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace moldau::share {

struct Holder {
  std::string member;
  uint64_t connection = 0;
};
using HolderPtr = std::shared_ptr<const Holder>;

}  // namespace moldau::share
