#include "storage/seal.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/checksummed_text.h"
#include "base/crc32c.h"
#include "base/words.h"

namespace moldau::storage {

void SegmentLayout::add(const protocol::RecordBatchHeader& batch) {
  is_dense = is_dense && batch.base_offset == end_offset;
  end_offset = batch.next_offset();
  if (header_crc == 0) return;
  std::array<std::byte, 16> fields;
  store_be(fields.data(), batch.base_offset.value());
  store_be(fields.data() + 8, batch.leader_epoch.value());
  store_be(fields.data() + 12, batch.magic == 2 ? batch.crc : 0U);
  header_crc = crc32c(fields, header_crc);
}

const SealEntry* DirectorySeal::find(std::string_view topic, int32_t partition) const {
  const auto name_of = [](const SealEntry& entry) { return std::pair(std::string_view(entry.topic), entry.partition); };
  const auto found = std::ranges::lower_bound(entries, std::pair(topic, partition), {}, name_of);
  return found != entries.end() && name_of(*found) == std::pair(topic, partition) ? &*found : nullptr;
}

static void write_facts(fmt::memory_buffer& text, const SegmentFacts& facts) {
  fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {} {} {} {} {} {}\n"), facts.base_offset.value(),
                 facts.size_bytes, facts.layout.end_offset.value(), int{facts.layout.is_dense}, facts.layout.header_crc,
                 facts.max_timestamp_ms, facts.aborted.count, facts.aborted.crc);
}

static SegmentFacts read_facts(Words& words) {
  return {.base_offset = Offset(words.number()),
          .size_bytes = words.number<uint32_t>(),
          .layout = {Offset(words.number()), words.number() != 0, words.number<uint32_t>()},
          .max_timestamp_ms = words.number(),
          .aborted = {words.number<uint32_t>(), words.number<uint32_t>()}};
}

std::string encode_manifest(const std::vector<SegmentFacts>& segments) {
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), "version 0\n");
  for (const SegmentFacts& facts : segments) write_facts(text, facts);
  return with_checksum(fmt::to_string(text));
}

std::optional<std::vector<SegmentFacts>> decode_manifest(std::string_view file) {
  Words words(without_checksum(file).value_or(""));
  words.expect("version");
  words.expect("0");
  std::vector<SegmentFacts> segments;
  while (words.has_more()) segments.push_back(read_facts(words));
  if (words.failed()) return std::nullopt;
  return segments;
}

std::string encode_seal(const DirectorySeal& seal) {
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), "version 0\nbroker.epoch {}\nfinal {:d}\n", seal.broker_epoch, seal.is_final);
  for (const auto& [topic, partition, topic_id, cleaner_offset, log] : seal.entries) {
    fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {} {} {} {} {} {} {} {} {} {} {} {} {} "), topic, partition,
                   topic_id.to_string(), cleaner_offset.value(), log.recovery_point.value(), log.log_start.value(),
                   log.high_watermark.value(), log.committed_epoch.value(), log.epochs_crc, log.caught_up.at_ms,
                   log.caught_up.delete_retention_ms, log.snapshot.offset.value(), log.snapshot.crc,
                   log.damage.from.value(), int{log.damage.is_incomplete});
    write_facts(text, log.active);
  }
  return with_checksum(fmt::to_string(text));
}

std::optional<DirectorySeal> decode_seal(std::string_view file) {
  Words words(without_checksum(file).value_or(""));
  DirectorySeal seal;
  words.expect("version");
  words.expect("0");
  words.expect("broker.epoch");
  seal.broker_epoch = words.number();
  words.expect("final");
  seal.is_final = words.number() != 0;
  while (words.has_more())
    seal.entries.push_back({.topic = std::string(words.word()),
                            .partition = words.number<int32_t>(),
                            .topic_id = Uuid::parse(words.word()).value_or(Uuid{}),
                            .cleaner_offset = Offset(words.number()),
                            .log = {.recovery_point = Offset(words.number()),
                                    .log_start = Offset(words.number()),
                                    .high_watermark = Offset(words.number()),
                                    .committed_epoch = LeaderEpoch(words.number<int32_t>()),
                                    .epochs_crc = words.number<uint32_t>(),
                                    .caught_up = {words.number(), words.number()},
                                    .snapshot = {Offset(words.number()), words.number<uint32_t>()},
                                    .damage = {Offset(words.number()), words.number() != 0},
                                    .active = read_facts(words)}});
  if (words.failed()) return std::nullopt;
  return seal;
}

std::string encode_end(Offset end) { return with_checksum(fmt::format("{:020}\n", end.value())); }

std::optional<Offset> decode_end(std::string_view file) {
  Words words(without_checksum(file).value_or(""));
  const Offset end(words.number());
  return words.failed() ? std::nullopt : std::optional(end);
}

}  // namespace moldau::storage
