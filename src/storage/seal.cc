#include "storage/seal.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/sidecar.h"
#include "base/token_reader.h"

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

static std::pair<std::string_view, int32_t> key_of_entry(const SealEntry& entry) {
  return {entry.topic, entry.partition};
}

const SealEntry* DirectorySeal::find(std::string_view topic, int32_t partition) const {
  const auto found = std::ranges::lower_bound(entries, std::pair(topic, partition), {}, key_of_entry);
  return found != entries.end() && key_of_entry(*found) == std::pair(topic, partition) ? &*found : nullptr;
}

static void write_segment_summary(fmt::memory_buffer& text, const SegmentSummary& summary) {
  fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {} {} {} {} {} {}"), summary.base_offset.value(),
                 summary.size_bytes, summary.layout.end_offset.value(), int{summary.layout.is_dense},
                 summary.layout.header_crc, summary.max_timestamp_ms, summary.transaction_index.count,
                 summary.transaction_index.crc);
}

static SegmentSummary read_segment_summary(TokenReader& tokens) {
  return {.base_offset = Offset(tokens.number()),
          .size_bytes = tokens.number<uint32_t>(),
          .layout = {Offset(tokens.number()), tokens.number() != 0, tokens.number<uint32_t>()},
          .max_timestamp_ms = tokens.number(),
          .transaction_index = {tokens.number<uint32_t>(), tokens.number<uint32_t>()}};
}

std::string encode_manifest(const std::vector<SegmentSummary>& segments) {
  fmt::memory_buffer text;
  for (const SegmentSummary& summary : segments) {
    write_segment_summary(text, summary);
    text.push_back('\n');
  }
  return encode_sidecar("manifest", {text.data(), text.size()});
}

std::optional<std::vector<SegmentSummary>> decode_manifest(std::string_view file) {
  const std::optional<std::string_view> payload = decode_sidecar("manifest", file);
  TokenReader tokens(payload.value_or(""));
  std::vector<SegmentSummary> segments;
  for (; tokens.has_more(); tokens.finish_line()) segments.push_back(read_segment_summary(tokens));
  if (!payload || tokens.failed()) return std::nullopt;
  return segments;
}

static void write_seal_entry(fmt::memory_buffer& text, const SealEntry& entry) {
  const auto& [topic, partition, topic_id, cleaner_offset, log, is_tiered] = entry;
  fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {} {} {} {} {} {} {} {} {} {} {} {} {} "), topic, partition,
                 topic_id.to_string(), cleaner_offset.value(), log.recovery_point.value(), log.log_start.value(),
                 log.high_watermark.value(), log.committed_epoch.value(), log.epochs_crc, log.last_caught_up.at_ms,
                 log.last_caught_up.delete_retention_ms, log.snapshot.offset.value(), log.snapshot.crc,
                 log.corruption.truncation_offset.value(), int{log.corruption.is_incomplete});
  write_segment_summary(text, log.active_segment);
  fmt::format_to(fmt::appender(text), FMT_COMPILE(" {} {}\n"), int{log.corruption.is_suspected},
                 log.corruption.lost_tail_end.value());
}

std::string encode_seal(const DirectorySeal& seal) {
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), "broker.epoch {}\nfinal {:d}\n", seal.broker_epoch, seal.is_final);
  for (const SealEntry& entry : seal.entries) write_seal_entry(text, entry);
  return encode_sidecar("seal", {text.data(), text.size()});
}

// A damaged last addition looks like a torn one, which leaves the previous entries in force. So an addition holds only
// progress, which makes those entries old but not wrong.
static bool is_progress(const SealEntry& from, const SealEntry& to) {
  return key_of_entry(from) == key_of_entry(to) && from.topic_id == to.topic_id &&
         from.log.corruption == to.log.corruption && from.log.log_start == to.log.log_start &&
         from.cleaner_offset <= to.cleaner_offset && from.log.recovery_point <= to.log.recovery_point &&
         from.log.high_watermark <= to.log.high_watermark;
}

std::optional<std::string> encode_seal_addition(uint32_t file_crc, const DirectorySeal& from, const DirectorySeal& to) {
  if (from.broker_epoch != to.broker_epoch || from.is_final || to.is_final ||
      !std::ranges::equal(from.entries, to.entries, is_progress))
    return std::nullopt;
  fmt::memory_buffer text;
  for (size_t i = 0; i < to.entries.size(); ++i)
    if (from.entries[i] != to.entries[i]) write_seal_entry(text, to.entries[i]);
  return encode_sidecar_addition(file_crc, {text.data(), text.size()});
}

std::optional<DirectorySeal> decode_seal(std::string_view file) {
  TokenReader tokens(decode_sidecar("seal", without_torn_addition(file)).value_or(""));
  DirectorySeal seal;
  tokens.expect("broker.epoch");
  seal.broker_epoch = tokens.number();
  tokens.expect("final");
  seal.is_final = tokens.number() != 0;
  for (tokens.finish_line(); tokens.has_more(); tokens.finish_line()) {
    const std::string_view topic = tokens.token();
    if (topic.starts_with(sidecar_checksum_key)) continue;
    SealEntry entry{.topic = std::string(topic),
                    .partition = tokens.number<int32_t>(),
                    .topic_id = Uuid::parse(tokens.token()).value_or(Uuid{}),
                    .cleaner_offset = Offset(tokens.number()),
                    .log = {.recovery_point = Offset(tokens.number()),
                            .log_start = Offset(tokens.number()),
                            .high_watermark = Offset(tokens.number()),
                            .committed_epoch = LeaderEpoch(tokens.number<int32_t>()),
                            .epochs_crc = tokens.number<uint32_t>(),
                            .last_caught_up = {tokens.number(), tokens.number()},
                            .snapshot = {Offset(tokens.number()), tokens.number<uint32_t>()},
                            .corruption = {Offset(tokens.number()), tokens.number() != 0},
                            .active_segment = read_segment_summary(tokens)}};
    LogCorruption& corruption = entry.log.corruption;
    corruption.is_suspected = tokens.number_or(0) != 0;
    corruption.lost_tail_end = Offset(tokens.number_or(no_offset.value()));
    if (const SealEntry* earlier = seal.find(entry.topic, entry.partition))  // this line is from an addition
      seal.entries[static_cast<size_t>(earlier - seal.entries.data())] = std::move(entry);
    else
      seal.entries.push_back(std::move(entry));
  }
  if (tokens.failed()) return std::nullopt;
  return seal;
}

std::string encode_offsets(RecordedOffsets offsets) {
  return encode_sidecar("end", fmt::format("{:020} {:020}\n", offsets.end.value(), offsets.log_start.value()));
}

std::optional<RecordedOffsets> decode_offsets(std::string_view file) {
  TokenReader tokens(decode_sidecar("end", file).value_or(""));
  const RecordedOffsets offsets{Offset(tokens.number()), Offset(tokens.number_or(0))};
  return tokens.failed() ? std::nullopt : std::optional(offsets);
}

}  // namespace moldau::storage
