// Parses sasl.jaas.config (KIP-85), which specifies a mechanism's login module and its options.
//
//   org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";
//
// Words, quotes, escapes and comments follow Java's StreamTokenizer, which Kafka uses to parse this config.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace moldau::sasl {

enum class ControlFlag { required, requisite, sufficient, optional };

struct LoginModule {
  std::string name;  // Java class name
  ControlFlag control_flag = ControlFlag::required;
  std::map<std::string, std::string, std::less<>> options;  // may hold secrets

  [[nodiscard]] std::optional<std::string_view> option(std::string_view key) const;
  // Compares the simple class name, such as "PlainLoginModule", ignoring the package.
  [[nodiscard]] bool has_class_name(std::string_view class_name) const;
};

// Parses one or more modules. Errors never quote `text`, because any part of it may be a secret.
[[nodiscard]] result<std::vector<LoginModule>, std::string> parse_login_modules(std::string_view text);

// Parses exactly one module, as Kafka requires for sasl.jaas.config.
[[nodiscard]] result<LoginModule, std::string> parse_jaas_config(std::string_view text);

}  // namespace moldau::sasl
