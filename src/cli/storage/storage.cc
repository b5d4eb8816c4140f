#include "cli/commands.h"

namespace moldau::cli {

void add_storage(Command app, Context& context) {
  Command storage = app.add_command("storage", "Format and manage the log directories of a stopped node");
  add_storage_format(storage, context);
  add_storage_info(storage, context);
  add_storage_take_over(storage, context);
  add_storage_random_uuid(storage);
}

}  // namespace moldau::cli
