// The thread-safe counters behind ObjectStore::request_counts(). Each store owns one set.
#pragma once

#include <atomic>

#include "objects/object_store.h"

namespace moldau::objects {

struct RequestCounters {
  using Counter = std::atomic<uint64_t>;
  Counter puts, gets, heads, lists, deletes, failures, uploaded_bytes, downloaded_bytes;

  [[nodiscard]] RequestCounts read() const {
    return {puts, gets, heads, lists, deletes, failures, uploaded_bytes, downloaded_bytes};
  }
  void count_failure(const Error& error) {
    if (error.kind != ErrorKind::not_found && error.kind != ErrorKind::canceled) ++failures;
  }
};

}  // namespace moldau::objects
