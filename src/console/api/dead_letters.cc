// Lists and resends a topic's dead letters. Each request is bounded in size and time.
#include "tooling/dead_letters.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "console/api/handlers.h"
#include "tooling/resend_dead_letters.h"

namespace moldau::console {

static constexpr int64_t time_limit_ms = 3'000;

static void shorten(std::optional<Bytes>& bytes) {
  constexpr size_t shown_bytes = 200;
  if (bytes && bytes->size() > shown_bytes) bytes->resize(shown_bytes);
}

task<ApiResult> list_dead_letters(client::Cluster& cluster, const ApiRequest& request) {
  constexpr size_t max_listed = 200;
  tooling::DeadLetterReader reader(cluster, request.path[1], client::for_preview({}));
  MOLDAU_CO_CHECK(co_await reader.begin(request.query_parameter("all") == "1"));
  boost::json::array shown;
  int64_t count = 0;
  const int64_t deadline_ms = cluster.environment().uptime_ms() + time_limit_ms;
  while (shown.size() < max_listed) {
    MOLDAU_CO_TRY(auto dead_letters, co_await reader.read(deadline_ms));
    if (dead_letters.empty()) break;
    count += std::ssize(dead_letters);
    for (client::DeadLetter& dead_letter : dead_letters) {
      if (shown.size() == max_listed) break;
      shorten(dead_letter.record.key);
      shorten(dead_letter.record.value);
      shown.push_back(tooling::dead_letter_json(dead_letter));
    }
    if (cluster.environment().uptime_ms() >= deadline_ms) break;
  }
  co_return boost::json::value(boost::json::object{{"count", count + reader.unread()}, {"letters", std::move(shown)}});
}

task<ApiResult> resend_topic_dead_letters(client::Cluster& cluster, const ApiRequest& request) {
  const tooling::ResendResult resent = co_await tooling::resend_dead_letters(
      cluster, request.path[1], {.time_limit_ms = time_limit_ms, .field_max_bytes = client::preview_field_max_bytes});
  if (resent.error) {
    client::Error error = *resent.error;
    if (resent.records > 0) error.message += fmt::format(". Records resent before the error: {}", resent.records);
    co_return fail(std::move(error));
  }
  co_return boost::json::value(
      boost::json::object{{"sent_back", resent.records}, {"deleted", resent.deleted}, {"has_more", resent.has_more}});
}

}  // namespace moldau::console
