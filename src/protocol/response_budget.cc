#include "protocol/response_budget.h"

#include "base/log.h"

namespace moldau::protocol {

ErrorCode ResponseBudget::reserve(size_t bytes, size_t indivisible_bytes) {
  if (indivisible_bytes > pool_.limit_bytes) {
    if (!is_exhausted_.exchange(true))
      log_warning(
          "a description of groups, offsets, transactions or producers exceeds the {} MiB that the memory limit allows "
          "for a response",
          pool_.limit_bytes >> 20);
    return too_large;
  }
  if (is_exhausted_) return retry_later;
  if ((pool_.used_bytes += bytes) > pool_.limit_bytes && bytes_ + bytes > guaranteed_bytes) {
    pool_.used_bytes -= bytes;
    is_exhausted_ = true;
    return retry_later;
  }
  bytes_ += bytes;
  return ErrorCode::none;
}

const char* ResponseBudget::message_for(ErrorCode error) {
  return error == too_large ? "The description is too large for the broker's memory limit (moldau.memory.limit.bytes)."
                            : "The response memory budget is exhausted. Retry the request for this entry.";
}

}  // namespace moldau::protocol
