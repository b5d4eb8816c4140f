// moldau_node: `moldau server` without the other commands. Test suites use it in sanitizer builds, which then need not
// compile the client library and the JSON code of every message.
#include <fmt/core.h>

#include "cli/commands.h"
#include "cli/console/console.h"
#include "cli/secure_node.h"

// It formats directories, as another command does.
moldau::result<moldau::cli::SecureNode, std::string> moldau::cli::prepare_secure_node(const std::string&,
                                                                                      const std::vector<std::string>&) {
  return fail(std::string("--secure needs the whole program: run moldau server --secure"));
}

// The console is a client.
std::unique_ptr<moldau::admin::Pages> moldau::cli::console::make_console(server::Node&, const metadata::LoadedConfig&) {
  return nullptr;
}

int main(int argc, char** argv) {
  moldau::cli::CommandLine line({.name = "moldau_node"});
  moldau::cli::add_server(line.root());
  const auto work = line.read(argc, argv);
  if (!work) {
    fmt::print(stderr, "moldau_node: {}\n", work.error().message);
    return 2;
  }
  return *work ? static_cast<int>((*work)()) : 0;
}
