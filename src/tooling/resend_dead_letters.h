// Resends dead-lettered records to their source topics. Used by the CLI and the console.
#pragma once

#include <functional>
#include <limits>
#include <optional>
#include <string>

#include "client/dead_letter.h"

namespace moldau::tooling {

struct ResendOptions {
  // No new transaction is started after this much time.
  int64_t time_limit_ms = std::numeric_limits<int64_t>::max();
  // A dead letter or source record with a larger key, value or headers is an error.
  size_t field_max_bytes = client::FetchOptions{}.field_max_bytes;
  // Whether to skip a dead letter whose source topic no longer exists or rejects the record, instead of failing.
  bool skip_undeliverable = false;
  // Called with the reason for each dead letter that is marked as resent although its record was not written.
  std::function<void(const std::string&)> on_skipped;
};

// Counts only committed transactions.
struct ResendResult {
  int64_t records = 0;
  int64_t deleted = 0;        // the dead letter has no copy, and the source record was deleted
  int64_t undeliverable = 0;  // skipped because of `skip_undeliverable`
  bool has_more = false;      // the time limit was reached
  std::optional<client::Error> error;
};

// Resends the dead letters currently in `topic` that have not been resent yet. Each record is produced in the same
// transaction that commits the offset of its dead letter, so read_committed consumers see no duplicates even if the
// caller crashes.
[[nodiscard]] client::task<ResendResult> resend_dead_letters(client::Cluster& cluster, std::string topic,
                                                             ResendOptions options);

}  // namespace moldau::tooling
