// The envelope of Moldau's sidecar files, the text files that it keeps beside Apache Kafka's:
//
//   moldau KIND VERSION OLDEST_READER
//   the payload, one entry per line
//   crc32c=XXXXXXXX
//
// A release reads a file if OLDEST_READER is at most its own sidecar_version. A version that only adds fields at the
// end of a line leaves OLDEST_READER unchanged, so readers ignore such fields. Version 0 has no header line.
//
// These functions are pure and thread-safe. See docs/internals/corruption.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau {

inline constexpr int sidecar_version = 1;

// Returns the contents of a file. `payload` is empty or ends with a newline.
[[nodiscard]] std::string encode_sidecar(std::string_view kind, std::string_view payload);

// Returns the payload, or null if the file is corrupt, of another kind, or too new.
[[nodiscard]] std::optional<std::string_view> decode_sidecar(std::string_view kind, std::string_view file);

// A file can grow without being rewritten, by more payload and another checksum line, which again covers all bytes
// before it. Returns those bytes for a file whose CRC-32C is `file_crc`.
[[nodiscard]] std::string encode_sidecar_addition(uint32_t file_crc, std::string_view payload);
// The payload of such a file includes its earlier checksum lines, which begin with this.
inline constexpr std::string_view sidecar_checksum_key = "crc32c=";
// Returns the file without its last addition if a crash has torn that, and otherwise all of it.
[[nodiscard]] std::string_view without_torn_addition(std::string_view file);

// Whether the file is intact, but only a newer release can read it.
[[nodiscard]] bool is_sidecar_too_new(std::string_view file);

// --- the state file (storage/state_file.h) ---

inline constexpr std::string_view state_file = ".moldau_state";

struct StateKey {
  std::string_view name;
  std::string_view old_file;  // the file that held the value in version 0
};

// `file` is the contents of a state file; a corrupt one counts as empty. A null value means that the key is not set.
[[nodiscard]] std::optional<std::string> find_state(std::string_view file, StateKey key);
[[nodiscard]] std::string with_state(std::string_view file, StateKey key, const std::optional<std::string>& value);

}  // namespace moldau
