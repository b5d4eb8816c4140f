// The parsers and formatters of times, sizes and addresses that the commands use.
#pragma once

#include "tooling/units.h"

namespace moldau::cli {

using tooling::HostPort;
using tooling::parse_duration_ms;
using tooling::parse_host_port;
using tooling::parse_instant_ms;
using tooling::parse_size;

}  // namespace moldau::cli
