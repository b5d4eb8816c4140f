#include "cli/profile/profile_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <ranges>

#include "base/human_readable.h"

namespace moldau::cli {

namespace {

std::string escape_property(const std::string& raw, bool is_key) {
  const std::string text = to_utf8(raw);
  std::string escaped;
  for (size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    if (lead >= ' ' && lead <= '~') {
      if (lead == '\\' || (lead == ' ' && i == 0) || (is_key && std::string_view(" =:#!").contains(text[i])))
        escaped += '\\';
      escaped += text[i++];
      continue;
    }
    const int length = std::countl_one(lead);  // 0 for a control character
    uint32_t code = lead & (0x7Fu >> length);
    ++i;
    for (int continued = 1; continued < length; ++continued)
      code = code << 6 | (static_cast<unsigned char>(text[i++]) & 0x3Fu);
    if (code > 0xFFFF)
      escaped += fmt::format("\\u{:04x}\\u{:04x}", 0xD800 + ((code - 0x10000) >> 10), 0xDC00 + (code & 0x3FF));
    else
      escaped += code == '\n' ? "\\n" : fmt::format("\\u{:04x}", code);
  }
  return escaped;
}

// A password may contain any character, so this drops everything up to the last '@', even in a list of URLs.
std::string url_without_secrets(std::string_view url) {
  const size_t query = url.find('?');
  const size_t at = url.rfind('@');
  if (at == std::string_view::npos) return std::string(url.substr(0, query));
  if (query < at) return "(hidden)";
  const std::string_view scheme = url.starts_with("https://")  ? "https://"
                                  : url.starts_with("http://") ? "http://"
                                                               : "";
  return fmt::format("{}(hidden){}", scheme, url.substr(0, query).substr(at));
}

}  // namespace

std::string properties_text(const metadata::ConfigMap& properties) {
  std::string text;
  for (const auto& [key, value] : properties)
    text += escape_property(key, true) + "=" + escape_property(value, false) + "\n";
  return text;
}

std::string displayed_value(std::string_view key, std::string_view value) {
  constexpr std::string_view public_suffixes[] = {"bootstrap.servers",   ".protocol", ".protocols", ".mechanism",
                                                  ".location",           ".type",     ".algorithm", ".service.name",
                                                  ".credentials.source", ".class",    ".ms",        "config.providers"};
  if (key.ends_with(".url")) return url_without_secrets(value);
  const bool is_public =
      std::ranges::any_of(public_suffixes, [key](std::string_view suffix) { return key.ends_with(suffix); });
  return std::string(is_public ? value : "(hidden)");
}

client::client_result<> write_private_file(const std::filesystem::path& path, std::string_view text) {
  std::error_code error;
  if (std::filesystem::create_directories(path.parent_path(), error))
    std::filesystem::permissions(path.parent_path(), std::filesystem::perms::owner_all, error);
  std::string temporary = path.string() + ".XXXXXX";
  if (!error) {
    const int file = ::mkstemp(temporary.data());  // with mode 0600
    errno = file < 0 ? errno : ENOSPC;             // a short write sets no error
    const bool is_written = file >= 0 && ::write(file, text.data(), text.size()) == std::ssize(text) &&
                            ::fsync(file) == 0 && ::rename(temporary.c_str(), path.c_str()) == 0;
    if (!is_written) error.assign(errno, std::generic_category());
    if (file >= 0) ::close(file);
    if (file >= 0 && !is_written) ::unlink(temporary.c_str());
  }
  if (!error) return {};
  return fail(client::Error{.kind = client::Error::Kind::server,
                            .message = fmt::format("cannot write {}: {}", path.string(), error.message())});
}

}  // namespace moldau::cli
