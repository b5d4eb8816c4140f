// Lists and resends a topic's dead letters. Each request is bounded in size and time.
#include "tooling/dead_letters.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "console/api/handlers.h"
#include "tooling/decoded_records.h"
#include "tooling/resend_dead_letters.h"

namespace moldau::console {

static constexpr int64_t time_limit_ms = 3'000;

static constexpr size_t max_letter_preview_bytes = 200;

task<ApiResult> list_dead_letters(client::Cluster& cluster, const ApiRequest& request) {
  constexpr size_t max_listed = 200;
  tooling::DeadLetterReader reader(cluster, request.path[1], client::for_preview({}));
  MOLDAU_CO_CHECK(co_await reader.begin(request.query_parameter("all") == "1"));
  boost::json::array entries;
  int64_t count = 0;
  const int64_t deadline_ms = cluster.environment().uptime_ms() + time_limit_ms;
  while (entries.size() < max_listed) {
    MOLDAU_CO_TRY(auto dead_letters, co_await reader.read(deadline_ms));
    if (dead_letters.empty()) break;
    count += std::ssize(dead_letters);
    runtime::Environment& environment = cluster.environment();
    for (const client::DeadLetter& dead_letter : dead_letters) {
      if (entries.size() == max_listed || environment.uptime_ms() >= deadline_ms + 3 * time_limit_ms) break;
      co_await tooling::run_with_codec(environment, *request.codec, [&] {
        entries.push_back(tooling::dead_letter_json(dead_letter, *request.codec, max_letter_preview_bytes));
      });
    }
    if (cluster.environment().uptime_ms() >= deadline_ms) break;
  }
  co_return boost::json::value(
      boost::json::object{{"count", count + reader.remaining_offsets()}, {"letters", std::move(entries)}});
}

task<ApiResult> resend_topic_dead_letters(client::Cluster& cluster, const ApiRequest& request) {
  const tooling::ResendResult resend_result = co_await tooling::resend_dead_letters(
      cluster, request.path[1], {.time_limit_ms = time_limit_ms, .field_max_bytes = client::preview_field_max_bytes});
  if (resend_result.error) {
    client::Error error = *resend_result.error;
    if (resend_result.resent_count > 0)
      error.message += fmt::format(". Records resent before the error: {}", resend_result.resent_count);
    co_return fail(std::move(error));
  }
  co_return boost::json::value(boost::json::object{{"sent_back", resend_result.resent_count},
                                                   {"deleted", resend_result.source_deleted_count},
                                                   {"has_more", resend_result.has_more}});
}

}  // namespace moldau::console
