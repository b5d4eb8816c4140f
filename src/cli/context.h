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

// Which of the global options are on the command line.
struct ConnectionArguments {
  bool has_bootstrap = false;
  bool has_command_config = false;
  bool has_profile = false;
  bool has_timeout = false;
};

struct Context {
  std::string bootstrap = "127.0.0.1:9092";  // host:port[,host:port]...
  std::string command_config;                // Kafka client properties file; if empty, PLAINTEXT is used
  std::string profile;                       // if set, `command_config` is its file
  std::vector<std::string> client_settings;  // -X KEY=VALUE
  ConnectionArguments given;
  std::optional<client::Error> connection_error;  // see select_connection()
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

[[nodiscard]] bool can_prompt();  // standard input and standard error are terminals
[[nodiscard]] bool is_output_terminal();
[[nodiscard]] bool is_error_terminal();
// Prompts for confirmation. Returns true without prompting if `assume_yes` is set or no terminal is attached (scripts).
[[nodiscard]] bool confirm(bool assume_yes, std::string_view prompt);
// Like confirm(), for a change to the cluster. The prompt names the cluster; without a prompt, calls
// announce_profile().
[[nodiscard]] bool confirm(const Context& context, bool assume_yes, std::string_view prompt);
// Says which cluster is about to be changed, if a profile decided that and the command line does not show it.
void announce_profile(const Context& context);

// Reads one line from standard input, with terminal echo disabled. A command-line option would expose the password to
// other users of this machine.
[[nodiscard]] std::string read_password();

}  // namespace moldau::cli
