#include "cli/commands.h"

namespace moldau::cli {

void add_transaction(Command app, Context& context) {
  Command transaction =
      app.add_command("transaction", "List and describe transactions; find and abort hanging transactions");
  add_transaction_list(transaction, context);
  add_transaction_describe(transaction, context);
  add_transaction_find_hanging(transaction, context);
  add_transaction_abort(transaction, context);
}

}  // namespace moldau::cli
