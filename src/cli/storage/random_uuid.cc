#include "cli/commands.h"
#include "cli/context.h"
#include "runtime/real/environment.h"

namespace moldau::cli {

void add_storage_random_uuid(Command storage) {
  Command command = storage.add_command("random-uuid", "Print a random id for a new cluster or directory");
  command.set_handler([] {
    print(runtime::random_uuid(*runtime::make_real_environment({})).to_string() + "\n");
    return ExitCode::ok;
  });
}

}  // namespace moldau::cli
