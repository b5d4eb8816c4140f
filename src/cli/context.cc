#include "cli/context.h"

#include <fmt/format.h>
#include <termios.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <string>

#include "protocol/error_code.h"
#include "tooling/table.h"

namespace moldau::cli {

void print(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

void print_json(const boost::json::value& v) {
  // JSON allows DEL and the C1 controls in strings, but a terminal would obey them.
  const std::string text = to_utf8(boost::json::serialize(v));
  std::string line;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_c1_control = text[i] == '\xC2' && static_cast<unsigned char>(text[i + 1]) < 0xA0;
    if (is_c1_control) ++i;
    if (is_c1_control || text[i] == '\x7F')
      line += fmt::format("\\u{:04x}", static_cast<unsigned char>(text[i]));
    else
      line += text[i];
  }
  print(line += '\n');
}

namespace {

std::string_view kind_name(client::Error::Kind kind) {
  using Kind = client::Error::Kind;
  switch (kind) {
    case Kind::cannot_connect:
      return "cannot_connect";
    case Kind::disconnected:
      return "disconnected";
    case Kind::timed_out:
      return "timed_out";
    case Kind::malformed:
      return "malformed";
    case Kind::unsupported:
      return "unsupported";
    case Kind::server:
      return "server";
    case Kind::invalid:
      return "invalid";
  }
  return "unknown";
}

std::string cluster_name(const Context& context) {
  return printable(context.profile.empty() ? context.bootstrap
                                           : fmt::format("profile {} ({})", context.profile, context.bootstrap));
}

void print_diagnostic(const Context& context, std::string_view message, std::string_view advice,
                      boost::json::object json, std::string_view severity = "error") {
  std::fflush(stdout);
  if (context.is_json) {
    json["message"] = message;
    if (!advice.empty()) json["advice"] = advice;
    fmt::print(stderr, "{}\n", to_utf8(boost::json::serialize(boost::json::object{{severity, std::move(json)}})));
    return;
  }
  fmt::print(stderr, "moldau: {}\n", printable(message));
  if (!advice.empty()) fmt::print(stderr, "        {}\n", printable(advice));
}

}  // namespace

void print_error(const Context& context, const client::Error& error) {
  boost::json::object json{{"kind", kind_name(error.kind)}};
  if (error.code != protocol::ErrorCode::none) {
    json["code"] = static_cast<int>(error.code);
    json["name"] = protocol::error_name(error.code);
  }
  const bool blames_profile = error.kind == client::Error::Kind::cannot_connect && !context.profile.empty();
  print_diagnostic(context,
                   blames_profile ? fmt::format("profile {}: {}", context.profile, error.message) : error.message,
                   error.advice, std::move(json));
}

void print_error(const Context& context, std::string_view message, std::string_view advice) {
  print_diagnostic(context, message, advice, {{"kind", "invalid"}});
}

void warn(const Context& context, std::string_view message) { print_diagnostic(context, message, {}, {}, "warning"); }

ExitCode fail_with(const Context& context, const client::Error& error) {
  print_error(context, error);
  return exit_code_of(error);
}

bool can_prompt() { return ::isatty(STDIN_FILENO) == 1 && is_error_terminal(); }
bool is_output_terminal() { return ::isatty(STDOUT_FILENO) == 1; }
bool is_error_terminal() { return ::isatty(STDERR_FILENO) == 1; }

bool confirm(bool assume_yes, std::string_view prompt) {
  if (assume_yes || !can_prompt()) return true;
  std::fflush(stdout);
  fmt::print(stderr, "{} [y/N] ", prompt);
  // Commands that shut down gracefully block SIGINT and SIGTERM. There is nothing to clean up at the prompt, so unblock
  // both signals and let them terminate the process.
  sigset_t stop_signals;
  sigset_t previous_mask;
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGINT);
  sigaddset(&stop_signals, SIGTERM);
  pthread_sigmask(SIG_UNBLOCK, &stop_signals, &previous_mask);
  std::string answer;
  std::getline(std::cin, answer);
  pthread_sigmask(SIG_SETMASK, &previous_mask, nullptr);
  return answer == "y" || answer == "Y" || answer == "yes";
}

bool confirm(const Context& context, bool assume_yes, std::string_view prompt) {
  if (!assume_yes && can_prompt()) return confirm(false, fmt::format("Cluster: {}\n{}", cluster_name(context), prompt));
  announce_profile(context);
  return true;
}

void announce_profile(const Context& context) {
  if (context.profile.empty() || context.given.has_profile || context.is_json) return;
  std::fflush(stdout);
  fmt::print(stderr, "Cluster: {}\n", cluster_name(context));
}

std::string read_password() {
  const bool is_terminal = isatty(STDIN_FILENO) != 0;
  termios original{};
  if (is_terminal) {
    std::fputs("Password: ", stderr);
    tcgetattr(STDIN_FILENO, &original);
    termios no_echo = original;
    no_echo.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &no_echo);
  }
  std::string password;
  for (int c = std::getchar(); c != EOF && c != '\n'; c = std::getchar()) password += static_cast<char>(c);
  if (is_terminal) {
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &original);
    std::fputs("\n", stderr);
  }
  if (password.ends_with('\r')) password.pop_back();
  return password;
}

}  // namespace moldau::cli
