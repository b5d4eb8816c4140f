// Kafka's ssl.* keys as text, for one listener or one client. Values are checked where they are used
// (make_ssl_context.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::tls {

class Settings {
 public:
  using Given = std::map<std::string, std::string, std::less<>>;

  Settings() = default;
  // Takes the ssl.* keys of `given`. One that begins with `prefix` (listener.name.NAME.) hides the same key without.
  explicit Settings(const Given& given, std::string_view prefix = {});

  // Null if the key is not set, or empty.
  [[nodiscard]] const std::string* find(std::string_view key) const;
  // Whether it was set to nothing, to switch off what the default asks for.
  [[nodiscard]] bool is_emptied(std::string_view key) const;
  // The entries of a list.
  [[nodiscard]] std::vector<std::string> list(std::string_view key) const;
  // The key as it was given, with its prefix: for errors.
  [[nodiscard]] std::string name(std::string_view key) const;

  friend bool operator==(const Settings&, const Settings&) = default;

 private:
  struct Value {
    std::string text;
    std::string name;
    friend bool operator==(const Value&, const Value&) = default;
  };
  std::map<std::string, Value, std::less<>> values_;
};

}  // namespace moldau::tls
