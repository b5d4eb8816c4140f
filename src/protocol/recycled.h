// Thread-local caching of codec contexts and buffers, because creating them takes longer than decompressing a small
// batch. Each thread caches one object per type; a second concurrent user gets a new object. An object may move between
// threads, and is cached by the thread that releases it.
#pragma once

#include <algorithm>
#include <memory>

#include "base/bytes.h"

namespace moldau::protocol {

// Owns a T taken from the thread's cache. The T is not reset between uses. On destruction it is returned to the cache
// if T::should_retain() is true, which bounds the memory that a thread retains.
template <class T>
class Recycled {
 public:
  Recycled() : object_(cached_object() ? std::move(cached_object()) : std::make_unique<T>()) {}
  ~Recycled() {
    if (object_ && object_->should_retain()) cached_object() = std::move(object_);
  }
  Recycled(Recycled&&) noexcept = default;
  Recycled& operator=(Recycled&&) noexcept = default;

  T* operator->() const { return object_.get(); }

 private:
  static std::unique_ptr<T>& cached_object() {
    thread_local std::unique_ptr<T> object;
    return object;
  }

  std::unique_ptr<T> object_;
};

// A buffer that is never zeroed. It may contain data from other batches, so expose only bytes that you have written.
template <size_t max_retained_bytes>
class ScratchBuffer {
 public:
  // Invalidates earlier views, but preserves their first `preserved_bytes`.
  [[nodiscard]] MutableByteView resize(size_t size, size_t preserved_bytes = 0) {
    if (size > capacity_) {
      auto larger = std::make_unique_for_overwrite<std::byte[]>(size);
      std::copy_n(bytes_.get(), preserved_bytes, larger.get());
      bytes_ = std::move(larger);
      capacity_ = size;
    }
    return {bytes_.get(), size};
  }
  [[nodiscard]] bool should_retain() const { return capacity_ <= max_retained_bytes; }

 private:
  std::unique_ptr<std::byte[]> bytes_;
  size_t capacity_ = 0;
};

}  // namespace moldau::protocol
