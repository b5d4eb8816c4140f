#include "security/sasl/jaas.h"

#include <cstddef>
#include <utility>

#include "base/text.h"

namespace moldau::sasl {
namespace {

enum class JaasTokenKind { end, word, symbol };  // a quoted string also counts as a word

struct JaasToken {
  JaasTokenKind kind = JaasTokenKind::end;
  std::string word;
  char symbol = 0;
  std::size_t position = 0;

  [[nodiscard]] bool is(char c) const { return kind == JaasTokenKind::symbol && symbol == c; }
};

bool is_octal(char c) { return c >= '0' && c <= '7'; }

// For Java's StreamTokenizer, a word cannot start with a digit, dot or minus sign: these characters start a number,
// which is never a valid option value.
bool may_begin_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$' ||
         static_cast<unsigned char>(c) >= 0x80;
}
bool may_continue_word(char c) { return may_begin_word(c) || (c >= '0' && c <= '9') || c == '.' || c == '-'; }

class JaasTokenizer {
 public:
  explicit JaasTokenizer(std::string_view text) : text_(text) {}

  JaasToken next() {
    skip_blanks_and_comments();
    JaasToken token{.position = position_};
    if (at_end()) return token;
    if (text_[position_] == '"' || text_[position_] == '\'') {
      token.kind = JaasTokenKind::word;
      token.word = read_quoted_string();
    } else if (may_begin_word(text_[position_])) {
      token.kind = JaasTokenKind::word;
      while (!at_end() && may_continue_word(text_[position_])) token.word.push_back(text_[position_++]);
    } else {
      token.kind = JaasTokenKind::symbol;
      token.symbol = text_[position_++];
    }
    return token;
  }

 private:
  [[nodiscard]] bool at_end() const { return position_ >= text_.size(); }
  [[nodiscard]] bool at_line_end() const { return text_[position_] == '\n' || text_[position_] == '\r'; }

  void skip_blanks_and_comments() {
    while (!at_end()) {
      if (static_cast<unsigned char>(text_[position_]) <= ' ') {
        ++position_;
      } else if (text_.substr(position_).starts_with("/*")) {
        const auto end = text_.find("*/", position_ + 2);
        position_ = end == std::string_view::npos ? text_.size() : end + 2;
      } else if (text_[position_] == '/') {  // a single slash starts a line comment
        while (!at_end() && !at_line_end()) ++position_;
      } else {
        return;
      }
    }
  }

  // Reads a quoted string, which ends at the matching quote or at the end of the line.
  std::string read_quoted_string() {
    std::string word;
    const char quote = text_[position_++];
    while (!at_end() && text_[position_] != quote && !at_line_end()) {
      if (text_[position_] == '\\' && position_ + 1 < text_.size()) {
        ++position_;
        append_escaped(word);
      } else {
        word.push_back(text_[position_++]);
      }
    }
    if (!at_end() && text_[position_] == quote) ++position_;
    return word;
  }

  void append_escaped(std::string& word) {
    const char c = text_[position_];
    if (is_octal(c)) return append_octal(word);
    ++position_;
    constexpr std::string_view names = "abfnrtv";
    constexpr std::string_view characters = "\a\b\f\n\r\t\v";
    const auto index = names.find(c);
    word.push_back(index == std::string_view::npos ? c : characters[index]);
  }

  // Decodes an octal escape (an ISO 8859-1 character, up to \377) and appends it as UTF-8.
  void append_octal(std::string& word) {
    const std::size_t digits = text_[position_] <= '3' ? 3 : 2;
    unsigned code = 0;
    for (std::size_t i = 0; i < digits && !at_end() && is_octal(text_[position_]); ++i)
      code = code * 8 + static_cast<unsigned>(text_[position_++] - '0');
    if (code >= 0x80) word.push_back(static_cast<char>(0xC0 | code >> 6));
    word.push_back(static_cast<char>(code >= 0x80 ? 0x80 | (code & 0x3F) : code));
  }

  std::string_view text_;
  std::size_t position_ = 0;
};

std::optional<ControlFlag> control_flag(std::string_view word) {
  const auto lower = lower_case(word);
  if (lower == "required") return ControlFlag::required;
  if (lower == "requisite") return ControlFlag::requisite;
  if (lower == "sufficient") return ControlFlag::sufficient;
  if (lower == "optional") return ControlFlag::optional;
  return std::nullopt;
}

std::unexpected<std::string> expected_at(const JaasToken& token, std::string_view what) {
  const auto location =
      token.kind == JaasTokenKind::end ? "end of input" : "character " + std::to_string(token.position + 1);
  return fail("expected " + std::string(what) + " at " + location +
              "; syntax: LOGIN_MODULE required NAME=\"VALUE\" NAME=\"VALUE\";");
}

result<LoginModule, std::string> parse_login_module(JaasToken name, JaasTokenizer& tokens) {
  if (name.kind != JaasTokenKind::word) return expected_at(name, "a login module name");
  LoginModule module{.name = std::move(name.word)};

  const auto flag = tokens.next();
  const auto known_flag = control_flag(flag.word);
  if (!known_flag) return expected_at(flag, "`required`");
  module.control_flag = *known_flag;

  for (auto key = tokens.next(); !key.is(';'); key = tokens.next()) {
    if (key.kind != JaasTokenKind::word) return expected_at(key, "an option or a semicolon");
    if (const auto equals = tokens.next(); !equals.is('=')) return expected_at(equals, "`=`");
    auto value = tokens.next();
    if (value.kind != JaasTokenKind::word) return expected_at(value, "a value in double quotes");
    module.options.insert_or_assign(std::move(key.word), std::move(value.word));
  }
  return module;
}

}  // namespace

std::optional<std::string_view> LoginModule::option(std::string_view key) const {
  const auto found = options.find(key);
  if (found == options.end()) return std::nullopt;
  return found->second;
}

bool LoginModule::has_class_name(std::string_view class_name) const {
  const auto dot = name.rfind('.');
  return std::string_view(name).substr(dot == std::string::npos ? 0 : dot + 1) == class_name;
}

result<std::vector<LoginModule>, std::string> parse_login_modules(std::string_view text) {
  std::vector<LoginModule> modules;
  JaasTokenizer tokens(text);
  auto token = tokens.next();
  do {
    MOLDAU_TRY(auto module, parse_login_module(std::move(token), tokens));
    modules.push_back(std::move(module));
    token = tokens.next();
  } while (token.kind != JaasTokenKind::end);
  return modules;
}

result<LoginModule, std::string> parse_jaas_config(std::string_view text) {
  MOLDAU_TRY(auto modules, parse_login_modules(text));
  if (modules.size() > 1) return fail("has " + std::to_string(modules.size()) + " login modules; only one is allowed");
  return std::move(modules.front());
}

}  // namespace moldau::sasl
