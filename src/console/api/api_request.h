// Request and result types of the console API. Handlers return JSON, in the same format as `moldau … --json` where an
// equivalent command exists.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/topics.h"

namespace moldau::serde {
class RecordCodec;
}
namespace moldau::server {
class Node;
}

namespace moldau::console {

class History;

using client::client_result;
using client::task;

struct ApiRequest {
  std::string method;             // GET, POST, ...
  std::vector<std::string> path;  // decoded segments after /api/
  std::map<std::string, std::string, std::less<>> query;
  boost::json::object body;      // empty if there is no body
  std::stop_token canceled;      // signaled when the client disconnects
  server::Node* node = nullptr;  // only for what the Kafka protocol does not report
  int64_t node_uptime_ms = 0;
  serde::RecordCodec* codec = nullptr;
  const History* history = nullptr;  // not filtered by ACLs; see visibility.h
  std::optional<std::string> user;   // null if the console's listener needs no login
  std::string client_host;           // the address from which the console connects to its node

  // Returns a query parameter, or an empty string if it is missing.
  [[nodiscard]] std::string_view query_parameter(std::string_view name) const;
  // Returns a numeric query parameter clamped to the bounds, or `fallback` if it is missing or malformed.
  [[nodiscard]] int64_t int_query_parameter(std::string_view name, int64_t fallback, int64_t min_value,
                                            int64_t max_value) const;
  // Returns a string field of the body, or null if it is missing or has another type.
  [[nodiscard]] std::optional<std::string> body_string(std::string_view name) const;
  // Whether a field of the body is true.
  [[nodiscard]] bool body_flag(std::string_view name) const;
};

using ApiResult = client_result<boost::json::value>;

// Parses the path and query string. Returns null if the path is not under /api/.
[[nodiscard]] std::optional<ApiRequest> parse_api_request(std::string_view method, std::string_view target);

[[nodiscard]] client::Error bad_request(std::string message);

// Parses the body's "settings": {"retention.ms": "1000"}, or "1s". A null value restores the default.
[[nodiscard]] client_result<std::vector<client::ConfigChange>> parse_config_changes(const ApiRequest& request);

// Maps negative numbers, which mean unknown, to JSON null.
[[nodiscard]] boost::json::value number_or_null(int64_t number);

}  // namespace moldau::console
