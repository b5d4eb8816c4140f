#include "console/api/api_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/url/pct_string_view.hpp>
#include <ranges>

#include "base/text.h"
#include "tooling/config_units.h"

namespace moldau::console {

// Percent-decodes one URL component; a component with a malformed escape is taken literally. Components are decoded
// individually because boost::urls::parse_origin_form rejects characters that browsers send unescaped, such as |.
static std::string decode_percent(std::string_view text, bool plus_is_space) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  return encoded ? encoded->decode(boost::urls::encoding_opts(plus_is_space)) : std::string(text);
}

static auto nonempty_parts(std::string_view text, char separator) {
  return parts_of(text, separator) | std::views::filter([](std::string_view part) { return !part.empty(); });
}

std::optional<ApiRequest> parse_api_request(std::string_view method, std::string_view target) {
  constexpr std::string_view prefix = "/api/";
  if (!target.starts_with(prefix)) return std::nullopt;
  target.remove_prefix(prefix.size());
  ApiRequest request{.method = std::string(method)};
  const size_t query_start = std::min(target.find('?'), target.size());
  for (const std::string_view part : nonempty_parts(target.substr(0, query_start), '/'))
    request.path.push_back(decode_percent(part, false));
  for (const std::string_view part : nonempty_parts(target.substr(std::min(query_start + 1, target.size())), '&')) {
    const size_t equals = std::min(part.find('='), part.size());
    request.query.insert_or_assign(decode_percent(part.substr(0, equals), true),
                                   decode_percent(part.substr(std::min(equals + 1, part.size())), true));
  }
  return request;
}

std::string_view ApiRequest::query_parameter(std::string_view name) const {
  const auto found = query.find(name);
  return found == query.end() ? std::string_view() : found->second;
}

int64_t ApiRequest::int_query_parameter(std::string_view name, int64_t fallback, int64_t min_value,
                                        int64_t max_value) const {
  const auto value = parse_number(query_parameter(name));
  return value ? std::clamp(*value, min_value, max_value) : fallback;
}

std::optional<std::string> ApiRequest::body_string(std::string_view name) const {
  const auto* found = body.if_contains(name);
  if (found == nullptr || !found->is_string()) return std::nullopt;
  return std::string(found->get_string());
}

bool ApiRequest::body_flag(std::string_view name) const {
  const auto* found = body.if_contains(name);
  return found != nullptr && found->is_bool() && found->get_bool();
}

client::Error bad_request(std::string message) {
  return {.kind = client::Error::Kind::invalid, .message = std::move(message)};
}

client_result<std::vector<client::ConfigChange>> parse_config_changes(const ApiRequest& request) {
  std::vector<client::ConfigChange> changes;
  const auto* settings = request.body.if_contains("settings");
  if (settings == nullptr) return changes;
  if (!settings->is_object()) return fail(bad_request("'settings' must be an object"));
  for (const auto& [name, value] : settings->get_object()) {
    if (!value.is_string() && !value.is_null())
      return fail(bad_request(fmt::format("the value of {} must be a string or null", std::string_view(name))));
    changes.push_back({.name = std::string(name)});
    if (value.is_null()) continue;
    auto plain = tooling::plain_config_value(name, value.get_string());
    if (!plain) return fail(std::move(plain).error());
    changes.back().value = *std::move(plain);
  }
  return changes;
}

boost::json::value number_or_null(int64_t number) {
  return number < 0 ? boost::json::value(nullptr) : boost::json::value(number);
}

}  // namespace moldau::console
