// The format of `moldau.journal`: a header block, then a ring of checksummed sectors. Pure and thread-safe.
//
// Sectors are numbered without end, and number N is stored in slot N % sector_count. A round is a run of sectors whose
// payloads together are a list of entries. A disk writes a sector entirely or not at all, so a power loss leaves each
// one either old or new, and valid. One that fails its checksum is corrupt. See docs/internals/journal.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"

namespace moldau::storage {

inline constexpr std::string_view journal_file = "moldau.journal";

// Bytes that were appended to a segment file.
struct JournalEntry {
  std::string_view log_name;  // the partition directory
  int64_t token = 0;          // see journal_token_path()
  Offset base_offset;         // of the segment
  uint32_t position = 0;
  Offset end_offset;  // the log end offset after these bytes
  ByteView bytes;
};

// An entry is replayed only while the partition directory has an empty file that is named after the entry's token. The
// name is that of unfinished compaction output, which every broker deletes when it opens a log.
[[nodiscard]] std::string journal_token_path(std::string_view log_directory, int64_t token);
// Tokens lie above all offsets that a log can reach.
inline constexpr int64_t min_journal_token = int64_t{1} << 62;

namespace journal_format {

inline constexpr size_t sector_bytes = 512;
// The header and each round fill whole blocks, so no write touches a physical sector with acknowledged records.
inline constexpr size_t block_bytes = 4096;

struct Header {
  uint32_t checksum_seed = 0;  // random, so that the sectors of another journal are not valid here
  uint64_t sector_count = 0;   // 0 once it has been replayed

  [[nodiscard]] uint64_t file_bytes() const { return block_bytes + sector_count * sector_bytes; }
  [[nodiscard]] uint64_t position_of(uint64_t number) const {
    return block_bytes + number % sector_count * sector_bytes;
  }
};
[[nodiscard]] Bytes encode_header(Header header);
// The sidecar file (base/sidecar.h) in a header block.
[[nodiscard]] std::string_view header_text(ByteView block);
[[nodiscard]] std::optional<Header> decode_header(ByteView block);

struct Sector {
  uint64_t number = 0;        // 0 if it was never used
  uint64_t round_start = 0;   // all earlier sectors were durable when this one was written
  uint64_t first_needed = 0;  // the entries in earlier sectors were durable in their segments
  ByteView payload;
};
// Returns null if the checksum is wrong.
[[nodiscard]] std::optional<Sector> decode_sector(Header header, ByteView sector);

[[nodiscard]] uint64_t sectors_for(size_t payload_bytes);
// Returns sectors_for(payload.size()) sectors, of which the first has the number `start`.
[[nodiscard]] Bytes encode_round(Header header, uint64_t start, uint64_t first_needed, ByteView payload);
[[nodiscard]] Bytes encode_unused_sectors(Header header, size_t count);

[[nodiscard]] size_t encoded_size(const JournalEntry& entry);
void append_entry(Bytes& payload, const JournalEntry& entry);
// Removes the first entry from `payload`. Returns null if it is incomplete.
[[nodiscard]] std::optional<JournalEntry> take_entry(ByteView& payload);

}  // namespace journal_format
}  // namespace moldau::storage
