#include "base/sidecar.h"

#include <fmt/format.h>

#include <ranges>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/token_reader.h"

namespace moldau {

namespace {

struct Envelope {
  std::string_view kind;  // empty in version 0
  int oldest_reader = 0;
  std::string_view payload;
};

std::string checksum_line(std::string_view text, uint32_t previous_crc = 0) {
  return fmt::format("{}{:08x}\n", sidecar_checksum_key, crc32c(as_bytes(text), previous_crc));
}

std::optional<Envelope> open_envelope(std::string_view file) {
  const size_t checksum_bytes = checksum_line({}).size();
  if (file.size() < checksum_bytes) return std::nullopt;
  const std::string_view text = file.substr(0, file.size() - checksum_bytes);
  if (file.substr(text.size()) != checksum_line(text)) return std::nullopt;
  Envelope envelope{.kind = {}, .payload = text.substr(text.find('\n') + 1)};
  TokenReader header(text);
  if (const std::string_view first = header.token(); first == "moldau") {
    envelope.kind = header.token();
    (void)header.number();
    envelope.oldest_reader = header.number<int>();
  } else if (first == "version") {  // some files of version 0 begin with this line, and no release wrote another number
    envelope.oldest_reader = header.number() == 0 ? 0 : sidecar_version + 1;
  } else {
    return Envelope{.kind = {}, .payload = text};
  }
  return header.failed() ? std::nullopt : std::optional(envelope);
}

}  // namespace

std::string encode_sidecar(std::string_view kind, std::string_view payload) {
  constexpr int oldest_reader = 1;
  std::string text = fmt::format("moldau {} {} {}\n{}", kind, sidecar_version, oldest_reader, payload);
  return text += checksum_line(text);
}

std::optional<std::string_view> decode_sidecar(std::string_view kind, std::string_view file) {
  const std::optional<Envelope> envelope = open_envelope(file);
  if (!envelope || envelope->oldest_reader > sidecar_version || (!envelope->kind.empty() && envelope->kind != kind))
    return std::nullopt;
  return envelope->payload;
}

std::string encode_sidecar_addition(uint32_t file_crc, std::string_view payload) {
  return std::string(payload) + checksum_line(payload, file_crc);
}

std::string_view without_torn_addition(std::string_view file) {
  size_t line = file.size();
  for (int i = 0; i < 2 && line > 0; ++i) {  // the torn addition may or may not have its checksum line
    line = file.rfind(sidecar_checksum_key, line - 1);
    if (line == std::string_view::npos) break;
    if (const std::string_view prefix = file.substr(0, line + checksum_line({}).size()); open_envelope(prefix))
      return prefix;
  }
  return file;
}

bool is_sidecar_too_new(std::string_view file) {
  const std::optional<Envelope> envelope = open_envelope(without_torn_addition(file));
  return envelope && envelope->oldest_reader > sidecar_version;
}

static auto state_lines(std::string_view file) {
  return decode_sidecar("state", file).value_or("") | std::views::split('\n') |
         std::views::transform([](auto line) { return std::string_view(line); });
}

static bool has_key(std::string_view line, StateKey key) {
  return line.starts_with(key.name) && line.substr(key.name.size()).starts_with(' ');
}

std::optional<std::string> find_state(std::string_view file, StateKey key) {
  for (const std::string_view line : state_lines(file))
    if (has_key(line, key)) return std::string(line.substr(key.name.size() + 1));
  return std::nullopt;
}

std::string with_state(std::string_view file, StateKey key, const std::optional<std::string>& value) {
  std::string payload = value ? fmt::format("{} {}\n", key.name, *value) : "";
  for (const std::string_view line : state_lines(file))
    if (!line.empty() && !has_key(line, key)) payload += fmt::format("{}\n", line);
  return encode_sidecar("state", payload);
}

}  // namespace moldau
