// PersistentVector: a copy-on-write sequence whose copies share unmodified elements.
//
// Elements are stored in chunks. Copying the vector copies one pointer per chunk, and a write copies only the affected
// chunk. Any thread may read a vector that is not being modified. While a copy is being modified, the original must
// stay alive, because a chunk's reference count determines whether the chunk is modified in place.
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <memory>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace moldau {

template <class T>
class PersistentVector {
 public:
  struct const_iterator {
    using value_type = T;
    using difference_type = ptrdiff_t;

    const T& operator*() const { return (*vector)[position]; }
    const T* operator->() const { return &**this; }
    const_iterator& operator++() {
      ++position;
      return *this;
    }
    const_iterator operator++(int) { return {vector, position++}; }
    friend bool operator==(const const_iterator&, const const_iterator&) = default;

    const PersistentVector* vector = nullptr;
    size_t position = 0;
  };

  PersistentVector() = default;
  PersistentVector(std::initializer_list<T> values) {
    for (const T& value : values) push_back(value);
  }

  [[nodiscard]] bool empty() const { return chunks_.empty(); }
  [[nodiscard]] size_t size() const { return empty() ? 0 : (chunks_.size() - 1) * chunk_size + chunks_.back()->size(); }
  [[nodiscard]] const_iterator begin() const { return {this, 0}; }
  [[nodiscard]] const_iterator end() const { return {this, size()}; }
  [[nodiscard]] const T& operator[](size_t position) const {
    return (*chunks_[position / chunk_size])[position % chunk_size];
  }
  [[nodiscard]] const T& at(size_t position) const {
    MOLDAU_ASSERT(position < size());
    return (*this)[position];
  }
  [[nodiscard]] const T& front() const { return at(0); }

  // Returns a mutable reference to the element, valid until the vector grows or is copied.
  [[nodiscard]] T& mutable_at(size_t position) {
    return unshare(chunks_[position / chunk_size])[position % chunk_size];
  }
  void push_back(T value) {
    if (size() % chunk_size == 0) chunks_.push_back(std::make_shared<Chunk>());
    unshare(chunks_.back()).push_back(std::move(value));
  }
  void insert(size_t position, T value) {
    for (; position < size(); ++position) std::swap(value, mutable_at(position));
    push_back(std::move(value));
  }

  friend bool operator==(const PersistentVector& a, const PersistentVector& b) { return std::ranges::equal(a, b); }

 private:
  using Chunk = std::vector<T>;
  static constexpr size_t chunk_size = 32;

  static Chunk& unshare(std::shared_ptr<Chunk>& chunk) {
    if (chunk.use_count() > 1) chunk = std::make_shared<Chunk>(*chunk);
    return *chunk;
  }

  std::vector<std::shared_ptr<Chunk>> chunks_;  // every chunk except the last is full
};

}  // namespace moldau
