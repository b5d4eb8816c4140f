#include "cli/commands.h"

namespace moldau::cli {

void add_acl(Command app, Context& context) {
  Command acl = app.add_command("acl", "List, add and remove ACLs");
  add_acl_list(acl, context);
  add_acl_add(acl, context);
  add_acl_remove(acl, context);
}

}  // namespace moldau::cli
