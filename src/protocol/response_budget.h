// ResponseBudget: limits the memory of responses that describe stored state, where a small request can produce a huge
// response.
//
// The request handler owns the budget until the response is encoded, and passes it to coordinators on any shard. All
// budgets of a shard draw from one ResponsePool. Reservations never block: a response part, such as one group's
// description, that does not currently fit gets a retriable error.
#pragma once

#include <atomic>
#include <cstddef>
#include <type_traits>

#include "protocol/message.h"

namespace moldau::protocol {

// The approximate heap memory owned by a response field or struct.
template <class Value>
[[nodiscard]] size_t allocated_bytes(const Value& value) {
  if constexpr (std::is_trivially_copyable_v<Value>) {
    return 0;
  } else if constexpr (requires { value.has_value(); }) {
    return value ? allocated_bytes(*value) : 0;
  } else if constexpr (requires { value.size(); }) {
    using Element = typename Value::value_type;
    size_t bytes = value.size() * sizeof(Element);
    if constexpr (!std::is_trivially_copyable_v<Element>)
      for (const Element& element : value) bytes += allocated_bytes(element);
    return bytes;
  } else {
    return value.visit_fields([](const auto&... fields) { return (allocated_bytes(fields) + ...); });
  }
}

[[nodiscard]] size_t memory_bytes(const auto& value) { return sizeof value + allocated_bytes(value); }

struct ResponsePool {
  const size_t limit_bytes;
  std::atomic<size_t> used_bytes{0};
};

class ResponseBudget {
 public:
  static constexpr ErrorCode too_large = ErrorCode::message_too_large;
  static constexpr ErrorCode retry_later = ErrorCode::coordinator_load_in_progress;
  // Every response may use this much memory, even if the pool is exhausted.
  static constexpr size_t guaranteed_bytes = 16 << 10;

  explicit ResponseBudget(ResponsePool& pool) : pool_(pool) {}
  ~ResponseBudget() { pool_.used_bytes -= bytes_; }

  // Reserves memory for a part that a client can request separately, such as one group. Returns NONE, `too_large` if
  // the part can never fit, or `retry_later`. After an error, all further parts get `retry_later`.
  [[nodiscard]] ErrorCode reserve_part(size_t bytes) { return reserve(bytes, bytes); }
  // Like reserve_part(), for an entry of a list that must fit in its entirety.
  [[nodiscard]] ErrorCode reserve_entry(size_t bytes) { return reserve(bytes, bytes_ + bytes); }
  [[nodiscard]] static const char* message_for(ErrorCode error);

  // Measures the memory of a response part while the part is being built. A null budget imposes no limit.
  class Part {
   public:
    explicit Part(ResponseBudget* budget) : budget_(budget) {}
    void add(const auto& element) { bytes_ += memory_bytes(element); }
    // Whether the part is already certain to be rejected, so that the caller can stop building it.
    [[nodiscard]] bool is_full() const {
      return budget_ != nullptr && (budget_->is_exhausted_ || bytes_ > budget_->pool_.limit_bytes);
    }
    // Like reserve_part(). Call only once.
    [[nodiscard]] ErrorCode reserve() { return budget_ == nullptr ? ErrorCode::none : budget_->reserve_part(bytes_); }
    // Reserves memory for a group description and returns the description. If the reservation fails, returns an entry
    // with only the group id and the error.
    template <class Group>
    [[nodiscard]] Group finish(Group description) {
      const ErrorCode error = reserve();
      if (error == ErrorCode::none) return description;
      return {.error_code = error, .error_message = message_for(error), .group_id = std::move(description.group_id)};
    }

   private:
    ResponseBudget* budget_;
    size_t bytes_ = 0;
  };

 private:
  [[nodiscard]] ErrorCode reserve(size_t bytes, size_t indivisible_bytes);

  ResponsePool& pool_;
  std::atomic<size_t> bytes_{0};
  std::atomic<bool> is_exhausted_{false};
};

// Coordinators list their groups or transactions in pages of about this size.
inline constexpr size_t list_page_bytes = 64 << 10;

}  // namespace moldau::protocol
