// What the console's page asks of the API, and how handlers answer: with JSON, as `moldau … --json` prints it where a
// command shows the same.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/topics.h"

namespace moldau::cli::console {

using client::client_result;
using client::task;

struct Question {
  std::string method;             // GET, POST, ...
  std::vector<std::string> path;  // below /api/, decoded
  std::map<std::string, std::string, std::less<>> query;
  boost::json::object body;   // empty: none
  std::stop_token cancelled;  // once nobody waits for the response

  // An argument of the query; empty if it is missing.
  [[nodiscard]] std::string_view argument(std::string_view name) const;
  // Falls back to `otherwise` if it is missing or no number, and stays within the bounds.
  [[nodiscard]] int64_t number(std::string_view name, int64_t otherwise, int64_t least, int64_t most) const;
  // A text of the body; null if it is missing or something else.
  [[nodiscard]] std::optional<std::string> text(std::string_view name) const;
};

using Reply = client_result<boost::json::value>;

// Takes the part before `?` and the query apart. Null if it is not below /api/.
[[nodiscard]] std::optional<Question> read_question(std::string_view method, std::string_view target);

[[nodiscard]] client::Error invalid_question(std::string message);

// Reads the body's "settings": {"retention.ms": "1000"}; null goes back to the default.
[[nodiscard]] client_result<std::vector<client::ConfigChange>> changes_in(const Question& question);

// Null for numbers below zero, which stand for what is unknown.
[[nodiscard]] boost::json::value known(int64_t number);

}  // namespace moldau::cli::console
