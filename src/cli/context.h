// The options that all commands share, and functions that print results and errors.
//
// Results go to standard output; errors, progress and prompts go to standard error. With --json, results and errors are
// JSON, one value per line.
#pragma once

#include <boost/json/value.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/exit_code.h"
#include "client/cluster.h"

namespace moldau::cli {

struct Context {
  std::string bootstrap = "127.0.0.1:9092";  // host:port[,host:port]...
  std::string command_config;                // Kafka client properties file; if empty, PLAINTEXT is used
  std::string timeout = "30s";
  std::string client_id = "moldau-cli";
  bool is_json = false;
};

void print(std::string_view text);             // writes to standard output without escaping
void print_json(const boost::json::value& v);  // writes one line to standard output
void print_error(const Context& context, const client::Error& error);
// Reports an error that was found before any request was sent.
void print_error(const Context& context, std::string_view message, std::string_view advice);

// Prints a warning; the command continues.
void warn(const Context& context, std::string_view message);

// Reports the error and returns its exit code.
[[nodiscard]] ExitCode fail_with(const Context& context, const client::Error& error);

[[nodiscard]] bool is_output_terminal();
[[nodiscard]] bool is_error_terminal();
// Prompts for confirmation. Returns true without prompting if `assume_yes` is set or no terminal is attached (scripts).
[[nodiscard]] bool confirm(bool assume_yes, std::string_view prompt);

}  // namespace moldau::cli
