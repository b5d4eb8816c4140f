// moldau_node: `moldau server` and its console, without the other subcommands. Test suites use it in sanitizer builds
// to avoid compiling those subcommands and the JSON converters of all messages.
#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/server/secure_node.h"

// Stub: the real implementation formats directories, which depends on another subcommand.
moldau::result<moldau::cli::SecureNode, std::string> moldau::cli::prepare_secure_node(const std::string&,
                                                                                      const std::vector<std::string>&) {
  return fail(std::string("--secure requires the full binary: run moldau server --secure"));
}

int main(int argc, char** argv) {
  moldau::cli::CommandLine command_line({.name = "moldau_node"});
  moldau::cli::add_server(command_line.root());
  const auto action = command_line.parse(argc, argv);
  if (!action) {
    fmt::print(stderr, "moldau_node: {}\n", action.error().message);
    return 2;
  }
  return *action ? static_cast<int>((*action)()) : 0;
}
