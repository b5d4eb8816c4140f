// RequestMemory limits the memory held by a shard's received requests: the decoded request, its working state, and the
// response until it is sent.
//
// Requests cannot wait for this memory to be released, because it may be held indefinitely: by a fetch waiting for
// records, or by a response to a client that does not read. Instead, at the limit, a new request evicts (closes) the
// connections that use the most memory. The connection with the highest usage does not count toward the limit, so a
// single response may exceed the limit.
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
  // The memory guaranteed to every connection, regardless of total usage.
  static constexpr size_t guaranteed_bytes = 32 << 10;

  // The memory account of one connection. Must outlive every Charge made against it.
  class Account {
   public:
    // `evict` must close the connection, so that the connection's requests finish soon and release their memory.
    Account(RequestMemory& memory, std::function<void()> evict);
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    [[nodiscard]] size_t bytes() const { return bytes_; }
    // Whether the connection may start another request while earlier ones are in flight.
    [[nodiscard]] bool can_start_request() const;
    // Marks the connection as closed. It is then no longer an eviction candidate, because eviction would free no
    // additional memory.
    void mark_closed() { is_closed_ = true; }
    [[nodiscard]] bool is_closed() const { return is_closed_; }

   private:
    friend RequestMemory;
    RequestMemory& memory_;
    std::function<void()> evict_;
    std::list<Account*>::iterator position_;
    size_t bytes_ = 0;
    size_t protected_bytes_ = 0;  // the part of `bytes_` from protected charges
    bool is_closed_ = false;
  };

  // An amount of memory charged to a connection's account until this object is destroyed.
  class Charge {
   public:
    Charge() = default;
    // May evict other connections. Evicts the charged connection instead if already evicted connections still use too
    // much memory. A protected charge, as used for Produce, does not make its connection an eviction candidate, because
    // closing the connection would lose records sent with acks=0.
    Charge(Account& account, size_t bytes, bool is_protected = false);
    Charge(Charge&& other) noexcept
        : account_(std::exchange(other.account_, nullptr)), bytes_(other.bytes_), is_protected_(other.is_protected_) {}
    Charge& operator=(Charge other) noexcept {
      std::swap(account_, other.account_);
      std::swap(bytes_, other.bytes_);
      std::swap(is_protected_, other.is_protected_);
      return *this;
    }
    ~Charge();

   private:
    Account* account_ = nullptr;
    size_t bytes_ = 0;
    bool is_protected_ = false;
  };

  // While `is_memory_low` returns true, the connections that use more than 1 MiB each share a quarter of the limit.
  explicit RequestMemory(
      size_t limit_bytes, std::function<bool()> is_memory_low = [] { return false; })
      : limit_bytes_(limit_bytes), is_memory_low_(std::move(is_memory_low)) {}
  [[nodiscard]] size_t limit_bytes() const { return limit_bytes_; }
  [[nodiscard]] size_t used_bytes() const { return used_bytes_; }

 private:
  void make_room(Account& requester);
  // Evicts connections to enforce `limit_bytes`, considering only those that use at least `min_bytes`.
  void enforce_limit(Account& requester, size_t limit_bytes, size_t min_bytes);

  size_t limit_bytes_;
  std::function<bool()> is_memory_low_;
  size_t used_bytes_ = 0;
  std::list<Account*> accounts_;
};

}  // namespace moldau::broker
