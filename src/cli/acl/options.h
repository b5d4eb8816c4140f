// The options that `moldau acl add` and `moldau acl remove` share.
#pragma once

#include "cli/arguments.h"
#include "tooling/acl_options.h"

namespace moldau::cli {

void add_acl_options(Command command, tooling::AclOptions& options);

}  // namespace moldau::cli
