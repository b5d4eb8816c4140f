#include "base/sidecar.h"

#include <fmt/format.h>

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

std::string checksum_line(std::string_view text) { return fmt::format("crc32c={:08x}\n", crc32c(as_bytes(text))); }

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

// Writes version 0, so that a node can still be rolled back to a release that knows no other.
std::string encode_sidecar(std::string_view kind, std::string_view payload) {
  const bool has_version = kind == "manifest" || kind == "seal" || kind == "voter";
  std::string text = fmt::format("{}{}", has_version ? "version 0\n" : "", payload);
  return text += checksum_line(text);
}

std::optional<std::string_view> decode_sidecar(std::string_view kind, std::string_view file) {
  const std::optional<Envelope> envelope = open_envelope(file);
  if (!envelope || envelope->oldest_reader > sidecar_version || (!envelope->kind.empty() && envelope->kind != kind))
    return std::nullopt;
  return envelope->payload;
}

bool is_sidecar_too_new(std::string_view file) {
  const std::optional<Envelope> envelope = open_envelope(file);
  return envelope && envelope->oldest_reader > sidecar_version;
}

}  // namespace moldau
