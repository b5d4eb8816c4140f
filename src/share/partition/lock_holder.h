// The owner of an acquisition lock in a share group.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace moldau::share {

struct LockHolder {
  std::string member;
  uint64_t connection = 0;
};
using LockHolderPtr = std::shared_ptr<const LockHolder>;

}  // namespace moldau::share
