#include "security/acl/denial_log.h"

#include "base/human_readable.h"
#include "base/log.h"
#include "metadata/acl_codes.h"
#include "protocol/api_table.h"

namespace moldau::security {

// Names are client-controlled: a group id may contain any character and be 32 kB long.
static std::string sanitized(std::string_view name) {
  constexpr size_t max_bytes = 250;
  return printable(name.substr(0, max_bytes)) + (name.size() > max_bytes ? "..." : "");
}

static std::string format_denial(const Caller& caller, const Action& action) {
  return fmt::format("{}:{} from {} may not {} {}:{} ({})", caller.principal->type, sanitized(caller.principal->name),
                     caller.host,
                     metadata::acl_code_name(metadata::acl_operations(), static_cast<int8_t>(action.operation)),
                     metadata::acl_code_name(metadata::acl_resource_types(), static_cast<int8_t>(action.resource)),
                     sanitized(action.name), protocol::api_info(caller.api).name);
}

static void log_suppressed(const LogRateLimiter::Suppressed& suppressed) {
  if (!suppressed.line.empty())
    log_info("denied {} more times: {}", suppressed.count, suppressed.line);
  else if (!suppressed.source.empty())
    log_info("denied {} other requests from {}", suppressed.count, suppressed.source);
  else
    log_info("denied {} requests from other addresses", suppressed.count);
}

void DenialLog::add(const Caller& caller, const Action& action, const std::function<std::string()>& reason) {
  for (const LogRateLimiter::Suppressed& suppressed : rate_limiter_.take_suppressed()) log_suppressed(suppressed);
  const std::string line = format_denial(caller, action);
  if (rate_limiter_.should_log(std::string(caller.host), line)) log_info("denied: {}: {}", line, reason());
}

}  // namespace moldau::security
