#include "security/denial_log.h"

#include "base/log.h"
#include "base/readable.h"
#include "metadata/acl_terms.h"
#include "protocol/api_table.h"

namespace moldau::security {

// Names are client-controlled: a group id may contain any character and be 32 kB long.
static std::string shown(std::string_view name) {
  constexpr size_t max_bytes = 250;
  return printable(name.substr(0, max_bytes)) + (name.size() > max_bytes ? "..." : "");
}

static std::string sentence(const Caller& caller, const Action& action) {
  return fmt::format("{}:{} from {} may not {} {}:{} ({})", caller.principal->type, shown(caller.principal->name),
                     caller.host,
                     metadata::name_of_term(metadata::acl_operations(), static_cast<int8_t>(action.operation)),
                     metadata::name_of_term(metadata::acl_resource_types(), static_cast<int8_t>(action.resource)),
                     shown(action.name), protocol::api_info(caller.api).name);
}

static void log_held_back(const LineLimit::HeldBack& held) {
  if (!held.line.empty())
    log_info("denied {} more times: {}", held.times, held.line);
  else if (!held.source.empty())
    log_info("denied {} other requests from {}", held.times, held.source);
  else
    log_info("denied {} requests from other addresses", held.times);
}

void DenialLog::add(const Caller& caller, const Action& action, const std::function<std::string()>& reason) {
  for (const LineLimit::HeldBack& held : limit_.take_held_back()) log_held_back(held);
  const std::string line = sentence(caller, action);
  if (limit_.admits(std::string(caller.host), line)) log_info("denied: {}: {}", line, reason());
}

}  // namespace moldau::security
