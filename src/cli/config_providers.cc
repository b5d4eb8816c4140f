#include "cli/config_providers.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <ranges>

#include "metadata/config/java_classes.h"
#include "metadata/config/properties.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;
using metadata::ConfigVariable;
using ProvidedValue = result<std::string, std::string>;
using ConfigProvider = std::function<ProvidedValue(const ConfigVariable&)>;
using ConfigProviders = std::map<std::string, ConfigProvider, std::less<>>;

ProvidedValue read_provided_file(const fs::path& path) {
  constexpr std::streamsize max_bytes = 4 << 20;
  std::string bytes(max_bytes + 1, '\0');
  std::ifstream file(path, std::ios::binary);
  if (file.read(bytes.data(), max_bytes + 1))
    return fail(fmt::format("{} is larger than {} MiB", path.string(), max_bytes >> 20));
  if (!file.eof()) return fail(fmt::format("cannot read {}: {}", path.string(), std::strerror(errno)));
  return bytes.substr(0, static_cast<size_t>(file.gcount()));
}

ProvidedValue value_from_file(const fs::path& path, std::string_view key) {
  MOLDAU_TRY(const std::string bytes, read_provided_file(path));
  const auto properties = metadata::parse_properties(bytes, metadata::PropertiesEncoding::utf8);
  if (!properties)
    return fail(fmt::format("{}:{}: {}", path.string(), properties.error().line, properties.error().message));
  for (const metadata::Property& property : std::views::reverse(*properties))
    if (property.key == key) return property.value;
  return fail(fmt::format("{} has no key {}", path.string(), key));
}

ProvidedValue value_from_directory(const fs::path& path, std::string_view key) {
  if (key.contains('/')) return fail(std::string("the key must be the name of a file directly in the directory"));
  return read_provided_file(path / key);
}

// Paths are compared after symbolic links and `..` have been resolved.
result<ConfigProvider, std::string> path_provider(decltype(&value_from_file) read, std::string_view allowed_paths) {
  std::vector<fs::path> roots;
  for (const std::string& root : metadata::split_list(allowed_paths)) {
    if (!root.starts_with('/')) return fail(fmt::format("'{}' is not an absolute path", root));
    std::error_code error;
    roots.push_back(fs::canonical(root, error));
    if (error) return fail(fmt::format("cannot access {}: {}", root, error.message()));
  }
  return [read, roots](const ConfigVariable& variable) -> ProvidedValue {
    if (variable.path.empty()) return fail(fmt::format("expected ${{{}:PATH:KEY}}", variable.provider));
    if (roots.empty()) return read(variable.path, variable.key);
    std::error_code error;
    const fs::path path = fs::canonical(variable.path, error);
    if (error) return fail(fmt::format("cannot read {}: {}", variable.path, error.message()));
    const auto contains_path = [&](const fs::path& root) {
      return std::ranges::mismatch(root, path).in1 == root.end();
    };
    if (std::ranges::none_of(roots, contains_path))
      return fail(
          fmt::format("{} is outside config.providers.{}.param.allowed.paths", path.string(), variable.provider));
    return read(path, variable.key);
  };
}

result<ConfigProvider, std::string> environment_provider(const std::string& allowlist_pattern) {
  const auto allowed = std::make_shared<const RE2>(allowlist_pattern, RE2::Quiet);
  if (!allowed->ok()) return fail("not a valid RE2 regular expression: " + allowed->error());
  return [allowed](const ConfigVariable& variable) -> ProvidedValue {
    if (!variable.path.empty())
      return fail(fmt::format("expected ${{{}:NAME}}, without a path or a default value", variable.provider));
    const std::string name(variable.key);
    if (!RE2::FullMatch(name, *allowed))
      return fail(
          fmt::format("{} does not match config.providers.{}.param.allowlist.pattern", name, variable.provider));
    const char* value = std::getenv(name.c_str());
    if (value == nullptr) return fail(fmt::format("the environment variable {} is not set", name));
    return value;
  };
}

// Creates the providers, and removes their keys from `config.values`.
ConfigProviders take_providers(metadata::ResolvedConfig& config) {
  const auto take = [&config](const std::string& key) {
    const auto entry = config.values.extract(key);
    return entry ? std::optional<std::string>(trimmed(entry.mapped())) : std::nullopt;
  };
  ConfigProviders providers;
  for (const std::string& name : metadata::split_list(take("config.providers").value_or(""))) {
    if (providers.contains(name)) continue;
    const std::string prefix = fmt::format("config.providers.{}.", name);
    const std::string class_key = prefix + "class";
    const std::string class_name = take(class_key).value_or("");
    if (class_name.empty()) {  // Kafka accepts this, so it is an error only if a variable needs the provider
      providers[name] = [class_key](const ConfigVariable&) -> ProvidedValue { return fail(class_key + " is not set"); };
      continue;
    }
    if (const auto checked = metadata::check_config_provider_class(class_key, class_name); !checked) {
      config.errors.push_back({class_key, checked.error()});
      continue;
    }
    const bool is_environment = class_name.ends_with(".EnvVarConfigProvider");
    const std::string parameter = prefix + (is_environment ? "param.allowlist.pattern" : "param.allowed.paths");
    const auto read = class_name.ends_with(".FileConfigProvider") ? value_from_file : value_from_directory;
    auto provider = is_environment ? environment_provider(take(parameter).value_or(".*"))
                                   : path_provider(read, take(parameter).value_or(""));
    if (provider)
      providers[name] = *std::move(provider);
    else
      config.errors.push_back({parameter, fmt::format("{}: {}", parameter, provider.error())});
  }
  std::erase_if(config.values, [&config](const auto& entry) {
    if (!entry.first.starts_with("config.providers.")) return false;
    config.warnings.push_back(
        {entry.first, entry.first + " has no effect: it is not a setting of a provider listed in config.providers"});
    return true;
  });
  return providers;
}

}  // namespace

metadata::ResolvedConfig apply_config_providers(const metadata::ConfigMap& config) {
  metadata::ResolvedConfig resolved{.values = config, .errors = {}, .warnings = {}};
  const ConfigProviders providers = take_providers(resolved);
  if (!resolved.errors.empty()) return resolved;
  for (auto& [key, value] : resolved.values) {
    std::string replaced;
    const char* copied_until = value.data();
    for (const ConfigVariable& variable : metadata::find_variables(value)) {
      const auto provider = providers.find(variable.provider);
      if (provider == providers.end()) {  // not quoted, because it may be part of a password
        resolved.warnings.push_back(
            {key, key + ": a variable is taken literally, because its provider is not listed in config.providers"});
      } else if (const ProvidedValue provided = provider->second(variable)) {
        // NOLINTNEXTLINE(*-stringview-data-usage): the call is given both ends
        replaced.append(copied_until, variable.text.data()).append(*provided);
        copied_until = variable.text.data() + variable.text.size();
      } else {
        resolved.errors.push_back(
            {key, fmt::format("{}: cannot resolve {}: {}", key, variable.text, provided.error())});
      }
    }
    value = replaced + value.substr(static_cast<size_t>(copied_until - value.data()));
  }
  return resolved;
}

}  // namespace moldau::cli
