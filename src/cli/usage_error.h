// Turns CLI11's parse errors into messages for users. CLI11's own messages mention C++ types and the numeric limits
// of doubles.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
class ParseError;
}  // namespace CLI

namespace moldau::cli {

struct UsageError {
  std::string message;  // identifies the invalid argument; excludes the program name
  std::string command;  // the innermost command that was parsed, such as "moldau topic create"
  std::string advice;   // a suggestion; may be empty
};

// `error` is the exception that `app` threw while parsing `args`.
[[nodiscard]] UsageError to_usage_error(const CLI::ParseError& error, const CLI::App& app,
                                        const std::vector<std::string>& args);

}  // namespace moldau::cli
