// File names in a partition directory: a 20-digit base offset, an extension for the file kind, and a suffix for the
// lifecycle stage. Pure string functions without I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace moldau::storage {

enum class FileKind : uint8_t { log, offset_index, time_index, transaction_index, producer_snapshot };

// `deleted` is pending removal, `cleaned` is incomplete compaction output, and `swap` is complete compaction output.
enum class FileStage : uint8_t { live, deleted, cleaned, swap };

struct SegmentFileName {
  Offset base_offset;
  FileKind kind = FileKind::log;
  FileStage stage = FileStage::live;
  friend bool operator==(const SegmentFileName&, const SegmentFileName&) = default;
};

// Returns ".log", ".index", ".timeindex", ".txnindex" or ".snapshot".
[[nodiscard]] std::string_view extension(FileKind kind);
// Returns "", ".deleted", ".cleaned" or ".swap".
[[nodiscard]] std::string_view suffix(FileStage stage);

// Returns a name such as "00000000000000000042.log".
[[nodiscard]] std::string file_name(Offset base_offset, FileKind kind, FileStage stage = FileStage::live);
[[nodiscard]] std::string file_path(std::string_view directory, Offset base_offset, FileKind kind,
                                    FileStage stage = FileStage::live);
// Null for any name that file_name() cannot produce.
[[nodiscard]] std::optional<SegmentFileName> parse_file_name(std::string_view name);

}  // namespace moldau::storage
