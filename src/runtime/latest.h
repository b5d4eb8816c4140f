// Latest: the newest version of an immutable value of which each shard holds its own pointer.
//
// Messages reach the shards one after another, so a client that has seen a new version on one connection could get the
// old one on its next. A shard that calls refresh() before each request never goes back.
#pragma once

#include <atomic>
#include <memory>

#include "runtime/guarded.h"

namespace moldau::runtime {

template <class T>
class Latest {
 public:
  using Pointer = std::shared_ptr<const T>;

  // Call before any shard uses `value`.
  void set(Pointer value) {
    value_.with([&](Pointer& latest) {
      latest.swap(value);
      address_ = latest.get();
    });
  }

  // Replaces `held` with the newest version, and returns whether that is another. If not, it takes no lock.
  bool refresh(Pointer& held) {
    if (address_ == held.get()) return false;
    held = value_.with([](const Pointer& latest) { return latest; });
    return true;
  }

 private:
  Guarded<Pointer> value_;
  std::atomic<const T*> address_ = nullptr;
};

}  // namespace moldau::runtime
