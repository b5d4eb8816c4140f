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
  // Size limit for a record's key, value and headers. A dead letter or source record that exceeds it causes an error.
  size_t field_max_bytes = client::FetchOptions{}.field_max_bytes;
  // Whether to skip a dead letter whose source topic no longer exists or rejects the record, instead of failing.
  bool skip_undeliverable = false;
  // Called with the reason whenever a dead letter is skipped, that is, marked as resent without its record being
  // produced.
  std::function<void(const std::string&)> on_skipped;
};

// The outcome of a resend. The counts cover committed transactions only.
struct ResendResult {
  int64_t resent_count = 0;
  int64_t source_deleted_count = 0;  // skipped: the source record was not copied and has since been deleted
  int64_t undeliverable_count = 0;   // skipped because of `skip_undeliverable`
  bool has_more = false;             // the time limit was reached with dead letters remaining
  std::optional<client::Error> error;
};

// Resends the dead letters currently in `topic` that have not been resent yet. Each record is produced in the same
// transaction that commits the offset of its dead letter, so read_committed consumers see no duplicates even if the
// caller crashes.
[[nodiscard]] client::task<ResendResult> resend_dead_letters(client::Cluster& cluster, std::string topic,
                                                             ResendOptions options);

}  // namespace moldau::tooling
