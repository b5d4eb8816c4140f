// ReportCache: the doctor's latest report on a large cluster. Examining one takes seconds, and several views show the
// report, so a user's requests share it for a minute. Holds one report. Used only on the console's shard.
#pragma once

#include <optional>
#include <string>

#include "http/http_response.h"
#include "runtime/signal.h"

namespace moldau::console {

class ReportCache {
 public:
  static constexpr size_t min_topics_and_groups = 2000;
  static constexpr int64_t lifetime_ms = 60'000;

  // Hold this from find() to store(), so that a request waits for the report in progress.
  runtime::Mutex mutex;

  // `reader` identifies the listener and the user, because ACLs decide what a report has.
  [[nodiscard]] std::optional<http::HttpResponse> find(const std::string& reader, int64_t now_ms) const {
    return reader == reader_ && now_ms - stored_ms_ < lifetime_ms ? report_ : std::nullopt;
  }
  void store(std::string reader, http::HttpResponse report, int64_t now_ms) {
    reader_ = std::move(reader);
    report_ = std::move(report);
    stored_ms_ = now_ms;
  }

 private:
  std::string reader_;
  std::optional<http::HttpResponse> report_;
  int64_t stored_ms_ = 0;
};

}  // namespace moldau::console
