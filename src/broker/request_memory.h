// RequestMemory: limits what the requests of one shard hold once they have arrived: the decoded request, the work on
// it, and its response until that is sent.
//
// Requests cannot wait for this memory, because those that hold it may wait for ever: a fetch for records, a response
// for a client that does not read. So at the limit a new request closes the connections that hold the most. The largest
// holder is not counted, so that one response may exceed the limit.
//
// Owned by the ApiShard, and used on its shard only.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <utility>

namespace moldau::broker {

class RequestMemory {
 public:
  // What every connection may hold, whatever the others do.
  static constexpr size_t allowance_bytes = 32 << 10;

  // The share of one connection. Must outlive its charges.
  class Holder {
   public:
    // `evict` closes the connection, which ends its requests soon.
    Holder(RequestMemory& memory, std::function<void()> evict);
    ~Holder();
    Holder(const Holder&) = delete;
    Holder& operator=(const Holder&) = delete;

    [[nodiscard]] size_t bytes() const { return bytes_; }
    // Whether it may start a further request before earlier ones have ended.
    [[nodiscard]] bool may_hold_more() const;
    // Its connection is closed, so evicting it would free nothing more.
    void note_closed() { is_closed_ = true; }
    [[nodiscard]] bool is_closed() const { return is_closed_; }

   private:
    friend RequestMemory;
    RequestMemory& memory_;
    std::function<void()> evict_;
    std::list<Holder*>::iterator position_;
    size_t bytes_ = 0;
    size_t protected_bytes_ = 0;  // among them
    bool is_closed_ = false;
  };

  // Counts until it is destroyed.
  class Charge {
   public:
    Charge() = default;
    // May evict other holders, and this one if evicted ones still hold too much. A charge that `is_protected` makes
    // its holder no victim: a closed connection would lose the records that a producer has sent with acks=0.
    Charge(Holder& holder, size_t bytes, bool is_protected = false);
    Charge(Charge&& other) noexcept
        : holder_(std::exchange(other.holder_, nullptr)), bytes_(other.bytes_), is_protected_(other.is_protected_) {}
    Charge& operator=(Charge other) noexcept {
      std::swap(holder_, other.holder_);
      std::swap(bytes_, other.bytes_);
      std::swap(is_protected_, other.is_protected_);
      return *this;
    }
    ~Charge();

   private:
    Holder* holder_ = nullptr;
    size_t bytes_ = 0;
    bool is_protected_ = false;
  };

  // While `is_memory_low`, holders of more than a MiB get only a quarter of the limit.
  explicit RequestMemory(
      size_t limit_bytes, std::function<bool()> is_memory_low = [] { return false; })
      : limit_bytes_(limit_bytes), is_memory_low_(std::move(is_memory_low)) {}
  [[nodiscard]] size_t limit_bytes() const { return limit_bytes_; }
  [[nodiscard]] size_t used_bytes() const { return used_bytes_; }

 private:
  void make_room(Holder& growing);
  // Counts only the holders of at least `min_bytes`.
  void enforce(Holder& growing, size_t limit_bytes, size_t min_bytes);

  size_t limit_bytes_;
  std::function<bool()> is_memory_low_;
  size_t used_bytes_ = 0;
  std::list<Holder*> holders_;
};

}  // namespace moldau::broker
