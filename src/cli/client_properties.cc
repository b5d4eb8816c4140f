#include "cli/client_properties.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>

#include "base/text.h"
#include "cli/client_keys.h"
#include "cli/client_settings.h"
#include "cli/config_providers.h"
#include "client/make_credentials.h"
#include "metadata/config/properties.h"
#include "metadata/config/security_protocol.h"

namespace moldau::cli {

using client::client_result;
using client::Error;
using runtime::task;

static Error invalid_config_error(std::string message, std::string advice = {}) {
  return {.kind = Error::Kind::invalid, .message = std::move(message), .advice = std::move(advice)};
}

static client_result<std::vector<metadata::Property>> read_properties_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream contents;
  contents << file.rdbuf();
  if (!file) return fail(invalid_config_error(fmt::format("cannot read {}: {}", path, std::strerror(errno))));
  const auto properties = metadata::parse_properties(contents.str());
  if (!properties)
    return fail(
        invalid_config_error(fmt::format("{}:{}: {}", path, properties.error().line, properties.error().message)));
  return *properties;
}

client_result<metadata::ConfigMap> read_unresolved_properties(const std::string& path) {
  MOLDAU_TRY(const auto properties, read_properties_file(path));
  metadata::ConfigMap values;
  for (const metadata::Property& property : properties) values.insert_or_assign(property.key, property.value);
  return values;
}

client_result<ClientProperties> ClientProperties::read(const std::string& file,
                                                       const std::vector<std::string>& settings) {
  std::vector<metadata::Property> properties;
  if (!file.empty()) {
    MOLDAU_TRY(properties, read_properties_file(file));
  }
  const std::string path = file.empty() ? "-X" : file;
  ClientProperties parsed;
  parsed.path_ = path;
  for (const metadata::Property& property : properties) {
    parsed.values_.insert_or_assign(property.key, property.value);
    if (const auto warning = check_client_key(property.key))
      parsed.warnings_.push_back(fmt::format("{}:{}: {}", path, property.line, *warning));
  }
  MOLDAU_CHECK(apply_client_settings(parsed.values_, settings));
  metadata::ResolvedConfig resolved = apply_config_providers(parsed.values_);
  if (!resolved.errors.empty())
    return fail(invalid_config_error(fmt::format("{}: {}", path, resolved.errors.front().message)));
  for (const auto& warning : resolved.warnings)
    parsed.warnings_.push_back(fmt::format("{}: {}", path, warning.message));
  parsed.values_ = std::move(resolved.values);
  if (const std::string* name = parsed.find("security.protocol")) {
    if (!metadata::find_security_protocol(upper_case(*name)))
      return fail(invalid_config_error(fmt::format(
          "{}: security.protocol: {} is not one of PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", path, *name)));
  }
  return parsed;
}

task<client_result<client::SecurityPtr>> ClientProperties::load_security(runtime::Environment& environment) const {
  auto security = co_await client::load_security(environment, values_);
  if (!security) co_return fail(invalid_config_error(fmt::format("{}: {}", path_, security.error())));
  co_return std::move(*security);
}

}  // namespace moldau::cli
