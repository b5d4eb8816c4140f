// The raw ssl.* configs of one listener or client. Values are validated where they are used (make_ssl_context.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::tls {

class Settings {
 public:
  using Map = std::map<std::string, std::string, std::less<>>;

  Settings() = default;
  // Copies the ssl.* keys from `configs`. A key that starts with `prefix` (listener.name.NAME.) overrides the
  // unprefixed key.
  explicit Settings(const Map& configs, std::string_view prefix = {});

  // Returns null if the key is not set or its value is empty.
  [[nodiscard]] const std::string* find(std::string_view key) const;
  // Whether the key was explicitly set to an empty value, to disable its default.
  [[nodiscard]] bool is_explicitly_empty(std::string_view key) const;
  // Splits a comma-separated value.
  [[nodiscard]] std::vector<std::string> list(std::string_view key) const;
  // The key as configured, including any prefix; for error messages.
  [[nodiscard]] std::string configured_key(std::string_view key) const;

  friend bool operator==(const Settings&, const Settings&) = default;

 private:
  struct Value {
    std::string text;
    std::string configured_key;
    friend bool operator==(const Value&, const Value&) = default;
  };
  std::map<std::string, Value, std::less<>> values_;
};

}  // namespace moldau::tls
