#include "storage/journal/journal_format.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/sidecar.h"
#include "base/text.h"
#include "storage/file_names.h"

namespace moldau::storage {

std::string journal_token_path(std::string_view log_directory, int64_t token) {
  return file_path(log_directory, Offset(token), FileKind::log, FileStage::cleaned);
}

namespace journal_format {

// A sector: CRC-32C of the rest (4), number (8), distance to the round's start (4), distance to the first needed sector
// (4), payload size (2), payload. All numbers are big-endian.
constexpr size_t sector_header_bytes = 22;
constexpr size_t max_payload_bytes = sector_bytes - sector_header_bytes;
constexpr uint64_t sectors_per_block = block_bytes / sector_bytes;
// An entry: token (8), base offset (8), end offset (8), position (4), size (4), name length (2), name, bytes.
constexpr size_t entry_header_bytes = 34;

Bytes encode_header(Header header) {
  Bytes block = to_bytes(encode_sidecar("journal", fmt::format("{} {}\n", header.checksum_seed, header.sector_count)));
  block.resize(block_bytes);
  return block;
}

std::string_view header_text(ByteView block) { return as_text(block).substr(0, as_text(block).find('\0')); }

std::optional<Header> decode_header(ByteView block) {
  const std::optional<std::string_view> payload = decode_sidecar("journal", header_text(block));
  const size_t space = payload.value_or("").find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const std::string_view rest = payload->substr(space + 1);
  const auto seed = parse_number(payload->substr(0, space));
  const auto count = parse_number(rest.substr(0, rest.find_first_of(" \n")));
  if (!seed || !count || *count < 0 || *count > INT32_MAX) return std::nullopt;
  return Header{static_cast<uint32_t>(*seed), static_cast<uint64_t>(*count)};
}

static void encode_sector(Header header, const Sector& sector, MutableByteView into) {
  store_be(&into[4], sector.number);
  store_be(&into[12], static_cast<uint32_t>(sector.number - sector.round_start));
  store_be(&into[16], static_cast<uint32_t>(sector.number - sector.first_needed));
  store_be(&into[20], static_cast<uint16_t>(sector.payload.size()));
  std::copy_n(sector.payload.data(), sector.payload.size(), &into[sector_header_bytes]);
  store_be(into.data(), crc32c(into.subspan(4, sector_bytes - 4), header.checksum_seed));
}

std::optional<Sector> decode_sector(Header header, ByteView sector) {
  if (sector.size() != sector_bytes ||
      load_be<uint32_t>(sector.data()) != crc32c(sector.subspan(4), header.checksum_seed))
    return std::nullopt;
  const auto number = load_be<uint64_t>(&sector[4]);
  const auto in_round = load_be<uint32_t>(&sector[12]);
  const auto needed = load_be<uint32_t>(&sector[16]);
  const auto size_bytes = load_be<uint16_t>(&sector[20]);
  if (in_round > needed || needed > number || needed >= header.sector_count || size_bytes > max_payload_bytes)
    return std::nullopt;
  return Sector{number, number - in_round, number - needed, sector.subspan(sector_header_bytes, size_bytes)};
}

uint64_t sectors_for(size_t payload_bytes) {
  constexpr size_t block_payload_bytes = sectors_per_block * max_payload_bytes;
  return (payload_bytes + block_payload_bytes - 1) / block_payload_bytes * sectors_per_block;
}

Bytes encode_round(Header header, uint64_t start, uint64_t first_needed, ByteView payload) {
  const uint64_t count = sectors_for(payload.size());
  MOLDAU_ASSERT_MSG(start + count - first_needed <= header.sector_count, "a round must not overwrite needed sectors");
  Bytes sectors(count * sector_bytes);
  for (uint64_t i = 0; i < count; ++i) {
    const ByteView part = payload.first(std::min(payload.size(), max_payload_bytes));
    payload = payload.subspan(part.size());
    encode_sector(header, {start + i, start, first_needed, part}, std::span(sectors).subspan(i * sector_bytes));
  }
  return sectors;
}

Bytes encode_unused_sectors(Header header, size_t count) {
  Bytes sectors(count * sector_bytes);
  for (size_t i = 0; i < count; ++i) encode_sector(header, {}, std::span(sectors).subspan(i * sector_bytes));
  return sectors;
}

size_t encoded_size(const JournalEntry& entry) {
  return entry_header_bytes + entry.log_name.size() + entry.bytes.size();
}

void append_entry(Bytes& payload, const JournalEntry& entry) {
  std::byte fields[entry_header_bytes];
  store_be(&fields[0], entry.token);
  store_be(&fields[8], entry.base_offset.value());
  store_be(&fields[16], entry.end_offset.value());
  store_be(&fields[24], entry.position);
  store_be(&fields[28], static_cast<uint32_t>(entry.bytes.size()));
  store_be(&fields[32], static_cast<uint16_t>(entry.log_name.size()));
  for (const ByteView part : {ByteView(fields), as_bytes(entry.log_name), entry.bytes})
    payload.insert(payload.end(), part.begin(), part.end());
}

std::optional<JournalEntry> take_entry(ByteView& payload) {
  if (payload.size() < entry_header_bytes) return std::nullopt;
  const size_t size_bytes = load_be<uint32_t>(&payload[28]);
  const size_t name_bytes = load_be<uint16_t>(&payload[32]);
  if (payload.size() - entry_header_bytes < name_bytes + size_bytes) return std::nullopt;
  const JournalEntry entry{.log_name = as_text(payload.subspan(entry_header_bytes, name_bytes)),
                           .token = load_be<int64_t>(payload.data()),
                           .base_offset = Offset(load_be<int64_t>(&payload[8])),
                           .position = load_be<uint32_t>(&payload[24]),
                           .end_offset = Offset(load_be<int64_t>(&payload[16])),
                           .bytes = payload.subspan(entry_header_bytes + name_bytes, size_bytes)};
  payload = payload.subspan(encoded_size(entry));
  return entry;
}

}  // namespace journal_format
}  // namespace moldau::storage
