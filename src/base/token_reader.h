// TokenReader: a whitespace tokenizer for Moldau-specific text files. After a missing or malformed token, failed() is
// true and the returned values are meaningless. Usable on any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/text.h"

namespace moldau {

class TokenReader {
 public:
  explicit TokenReader(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] bool has_more() const {
    return !failed_ && rest_.find_first_not_of(whitespace) != std::string_view::npos;
  }

  std::string_view token() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(whitespace), rest_.size()));
    const std::string_view found = rest_.substr(0, rest_.find_first_of(whitespace));
    rest_.remove_prefix(found.size());
    failed_ = failed_ || found.empty();
    return found;
  }

  template <class Integer = int64_t>
  Integer number() {
    const auto value = parse_number<Integer>(token());
    failed_ = failed_ || !value;
    return value.value_or(0);
  }

  void expect(std::string_view expected) { failed_ = token() != expected || failed_; }

  // Like number(), for a field that older files lack at the end of a line.
  int64_t number_or(int64_t missing) {
    const size_t next = rest_.find_first_not_of(' ');
    return next == std::string_view::npos || rest_[next] == '\n' ? missing : number();
  }
  // Skips the fields that a newer release has added to the current line.
  void finish_line() { rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size())); }

 private:
  static constexpr std::string_view whitespace = " \n";

  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace moldau
