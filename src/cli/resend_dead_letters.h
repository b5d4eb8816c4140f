// Writes the records of dead letters to their topics again, for the command and for the console.
#pragma once

#include <functional>
#include <limits>
#include <optional>
#include <string>

#include "client/dead_letter.h"

namespace moldau::cli {

struct ResendOptions {
  // No further transaction begins after so long.
  int64_t time_limit_ms = std::numeric_limits<int64_t>::max();
  // A letter or record with a larger key, value or headers is an error.
  size_t field_max_bytes = client::FetchOptions{}.field_max_bytes;
  // Whether to go on behind a letter whose topic is gone or refuses the record. Otherwise that letter is the error.
  bool skips_undeliverable = false;
  // Called for each letter that counts as sent back although its record was not written, with the reason.
  std::function<void(const std::string&)> on_skipped;
};

// Counts only committed transactions.
struct Resent {
  int64_t records = 0;
  int64_t deleted = 0;        // the letter has no copy, and the record is gone
  int64_t undeliverable = 0;  // and skipped
  bool has_more = false;      // the time limit was reached
  std::optional<client::Error> error;
};

// Sends back the letters that `topic` has now and that were not sent back before. Each record and the note that its
// letter was sent back are one transaction, so readers of committed data get no record twice, whenever the caller ends.
[[nodiscard]] client::task<Resent> resend_dead_letters(client::Cluster& cluster, std::string topic,
                                                       ResendOptions options);

}  // namespace moldau::cli
