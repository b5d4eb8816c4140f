#include "metadata/client_regex.h"

#include <string>

namespace moldau::metadata {

std::unique_ptr<const re2::RE2> compile_client_regex(std::string_view pattern) {
  size_t unicode_classes = 0;
  for (size_t i = 0; i + 1 < pattern.size(); ++i)
    if (pattern[i] == '\\' && (pattern[++i] == 'p' || pattern[i] == 'P')) ++unicode_classes;
  if (unicode_classes > 8) return nullptr;
  re2::RE2::Options options(re2::RE2::Quiet);
  options.set_max_mem(max_client_regex_bytes);
  auto expression = std::make_unique<const re2::RE2>(std::string(pattern), options);
  const size_t max_program_size = 2 * pattern.size() + 2500 + 1500 * unicode_classes;
  if (!expression->ok() || static_cast<size_t>(expression->ProgramSize()) > max_program_size) return nullptr;
  return expression;
}

}  // namespace moldau::metadata
