// Reads the sasl.oauthbearer.* configs of a node or a client.
//
// The caller has already stripped prefixes such as listener.name.NAME.oauthbearer. Node configs have already been
// validated individually, but client configs have not. Every error starts with the offending key.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace moldau::oauth {

class Settings {
 public:
  using Map = std::map<std::string, std::string, std::less<>>;
  explicit Settings(const Map& raw) : configs_(raw) {}

  // Returns the trimmed value; null if it is missing or empty.
  [[nodiscard]] std::optional<std::string> get_string(std::string_view key) const;
  [[nodiscard]] std::string get_string_or(std::string_view key, std::string_view default_value) const;
  [[nodiscard]] std::vector<std::string> get_list(std::string_view key) const;
  [[nodiscard]] bool get_bool(std::string_view key) const;
  [[nodiscard]] result<int64_t, std::string> get_int_or(std::string_view key, int64_t default_value) const;
  // Returns a required http:, https: or file: URL.
  [[nodiscard]] result<std::string, std::string> get_url(std::string_view key) const;

 private:
  const Map& configs_;
};

// The path in a file: URL; null for any other URL.
[[nodiscard]] std::optional<std::string> path_of_file_url(std::string_view url);

// The URL without its user name and password, for messages.
[[nodiscard]] std::string without_userinfo(std::string url);

}  // namespace moldau::oauth
