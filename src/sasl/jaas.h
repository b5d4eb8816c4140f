// The value of sasl.jaas.config: which login module a mechanism uses, and with which options.
//
//   org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";
//
// Words, quotes, escapes and comments are those of Java's StreamTokenizer, with which Kafka reads it.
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
  std::string name;  // of a Java class
  ControlFlag control_flag = ControlFlag::required;
  std::map<std::string, std::string, std::less<>> options;  // may hold secrets

  [[nodiscard]] std::optional<std::string_view> option(std::string_view key) const;
  // "org.apache.kafka.common.security.plain.PlainLoginModule" is a "PlainLoginModule".
  [[nodiscard]] bool is(std::string_view class_name) const;
};

// All modules, at least one. The error is a sentence that quotes nothing of `text`, because any part may be a secret.
[[nodiscard]] result<std::vector<LoginModule>, std::string> parse_login_modules(std::string_view text);

// The only module: Kafka takes no more than one from sasl.jaas.config.
[[nodiscard]] result<LoginModule, std::string> parse_jaas_config(std::string_view text);

}  // namespace moldau::sasl
