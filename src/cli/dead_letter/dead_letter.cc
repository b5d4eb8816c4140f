#include "cli/commands.h"

namespace moldau::cli {

void add_dead_letter(Command app, Context& context) {
  Command dead_letter =
      app.add_command("dead-letter", "Inspect and resend records that share groups have dead-lettered");
  add_dead_letter_list(dead_letter, context);
  add_dead_letter_resend(dead_letter, context);
}

}  // namespace moldau::cli
