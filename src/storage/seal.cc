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

void append_seal_entry(std::string& payload, const SealEntry& entry) {
  const auto& [topic, partition, topic_id, cleaner_offset, log, is_tiered, summary] = entry;
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {} {} {} {} {} {} {} {} {} {} {} {} {} "), topic, partition,
                 topic_id.to_string(), cleaner_offset.value(), log.recovery_point.value(), log.log_start.value(),
                 log.high_watermark.value(), log.committed_epoch.value(), log.epochs_crc, log.last_caught_up.at_ms,
                 log.last_caught_up.delete_retention_ms, log.snapshot.offset.value(), log.snapshot.crc,
                 log.corruption.truncation_offset.value(), int{log.corruption.is_incomplete});
  write_segment_summary(text, log.active_segment);
  fmt::format_to(fmt::appender(text), FMT_COMPILE(" {} {} {}"), int{log.corruption.is_suspected},
                 log.corruption.lost_tail_end.value(), int{summary != nullptr});
  if (summary != nullptr)
    fmt::format_to(fmt::appender(text), FMT_COMPILE(" {} {} {} {} {} {} {} {} {} {} {} {}"), summary->start.value(),
                   summary->end.value(), summary->last_epoch.epoch.value(), summary->last_epoch.start_offset.value(),
                   summary->size_bytes, summary->written_ms, summary->oldest_timestamp_ms,
                   summary->oldest_segment_bytes, summary->segment_count, summary->first_epoch.value(),
                   summary->dirty_permille, int{summary->is_plain});
  payload.append(text.data(), text.size()) += log.corruption.has_lost_journal ? " 1\n" : "\n";
}

static LogSummary read_log_summary(TokenReader& tokens) {
  return {.start = Offset(tokens.number()),
          .end = Offset(tokens.number()),
          .last_epoch = {LeaderEpoch(tokens.number<int32_t>()), Offset(tokens.number())},
          .size_bytes = tokens.number<uint64_t>(),
          .written_ms = tokens.number(),
          .oldest_timestamp_ms = tokens.number(),
          .oldest_segment_bytes = tokens.number<uint32_t>(),
          .segment_count = tokens.number<uint32_t>(),
          .first_epoch = LeaderEpoch(tokens.number<int32_t>()),
          .dirty_permille = tokens.number<uint16_t>(),
          .is_plain = tokens.number() != 0};
}

std::string encode_seal_header(int64_t broker_epoch, bool is_final) {
  return fmt::format("broker.epoch {}\nfinal {:d}\n", broker_epoch, is_final);
}

std::string encode_seal(const DirectorySeal& seal) {
  std::string payload = encode_seal_header(seal.broker_epoch, seal.is_final);
  for (const SealEntry& entry : seal.entries) append_seal_entry(payload, entry);
  return encode_sidecar("seal", payload);
}

// Sorts the entries, and keeps only the last one of each partition.
static void apply_additions(std::vector<SealEntry>& entries) {
  const auto is_unordered = [](const SealEntry& a, const SealEntry& b) { return key_of_entry(a) >= key_of_entry(b); };
  if (std::ranges::adjacent_find(entries, is_unordered) == entries.end()) return;
  std::vector<SealEntry*> order;
  for (SealEntry& entry : entries) order.push_back(&entry);
  std::ranges::sort(order, {}, [](SealEntry* entry) { return std::pair(key_of_entry(*entry), entry); });
  std::vector<SealEntry> latest;
  for (size_t i = 0; i < order.size(); ++i)
    if (i + 1 == order.size() || key_of_entry(*order[i]) != key_of_entry(*order[i + 1]))
      latest.push_back(std::move(*order[i]));
  entries = std::move(latest);
}

std::optional<DirectorySeal> decode_seal(std::string_view file) {
  TokenReader tokens(decode_sidecar("seal", without_torn_addition(file)).value_or(""));
  DirectorySeal seal;
  seal.entries.reserve(static_cast<size_t>(std::ranges::count(file, '\n')));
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
    if (tokens.number_or(0) != 0) entry.summary = std::make_shared<const LogSummary>(read_log_summary(tokens));
    corruption.has_lost_journal = tokens.number_or(0) != 0;
    seal.entries.push_back(std::move(entry));
  }
  if (tokens.failed()) return std::nullopt;
  apply_additions(seal.entries);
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
