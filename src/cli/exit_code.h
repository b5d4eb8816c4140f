// Exit codes of the `moldau` command. Scripts rely on the numbers; --help documents them.
#pragma once

#include "client/error.h"

namespace moldau::cli {

enum class ExitCode : int {
  ok = 0,
  failed = 1,          // the operation was rejected or failed
  usage = 2,           // the command line is invalid; nothing was done
  cannot_connect = 3,  // no broker could be reached
  corrupt = 4,         // a `log` or `tiers` command, `mirror verify` or `restore` found corruption
  timed_out = 5,       // a request timed out, or --idle ended `consume -n` early
  unhealthy = 10,      // `doctor` found problems
  not_examined = 11,   // a check found no problem, but could not examine everything
  interrupted = 130,   // SIGINT or SIGTERM before the work was done
};

[[nodiscard]] inline ExitCode exit_code_of(const client::Error& error) {
  switch (error.kind) {
    case client::Error::Kind::cannot_connect:
      return ExitCode::cannot_connect;
    case client::Error::Kind::timed_out:
      return ExitCode::timed_out;
    case client::Error::Kind::invalid:
      return ExitCode::usage;
    default:
      return ExitCode::failed;
  }
}

}  // namespace moldau::cli
