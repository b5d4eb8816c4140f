#include "tiers/catalog/tail.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <queue>

#include "base/crc32c.h"
#include "protocol/batch_builder.h"
#include "protocol/legacy_batch.h"
#include "storage/checkpoints.h"

namespace moldau::tiers {

namespace {

// Version 0 of a control record type that Kafka does not define, so that its tools skip the record.
constexpr std::array<std::byte, 4> tail_trailer_key{std::byte{0}, std::byte{0}, std::byte{0x4d}, std::byte{0}};

// Consumes a number and the separator after it.
template <class Number>
Number take_key_field(std::string_view& text, int base = 10) {
  Number value = 0;
  const char* const end = std::from_chars(text.data(), text.data() + text.size(), value, base).ptr;
  text.remove_prefix(std::min(static_cast<size_t>(end - text.data()) + 1, text.size()));
  return value;
}

// Checks the batches below `to`, and returns their size.
result<size_t, std::string> check_tail_batches(ByteView bytes, Offset to) {
  protocol::BatchCursor cursor(bytes);
  for (Offset next(0);;) {
    const size_t position = cursor.position();
    const auto batch = cursor.next();
    if (!batch) return fail(std::string(batch.error().message));
    if (!*batch || (*batch)->base_offset >= to) return position;
    if (!protocol::is_crc_valid_any_magic((*batch)->bytes))
      return fail(fmt::format("checksum mismatch in the batch at offset {}", (*batch)->base_offset));
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    if (header.base_offset < next || header.next_offset() <= header.base_offset || header.next_offset() > to)
      return fail(fmt::format("the batch at offset {} is out of order", header.base_offset));
    next = header.next_offset();
  }
}

}  // namespace

std::string tails_prefix(const Uuid& topic_id) { return fmt::format("{}{}/", all_tails_prefix, topic_id); }

std::string tails_prefix(const PartitionId& partition) {
  return fmt::format("{}{}/", tails_prefix(partition.topic_id), partition.index);
}

std::string Tail::key() const {
  return fmt::format("{}{:020}-{}-{}-{}-{}-{}-{:08x}{}.log", tails_prefix(partition), from.value(), to, epoch,
                     log_start, writer, sequence, crc32c, follows_gap ? ".gap" : "");
}

std::optional<Tail> parse_tail(const objects::ObjectInfo& object) {
  constexpr size_t topic_id_length = 22;
  std::string_view rest = object.key;
  if (rest.size() <= all_tails_prefix.size() + topic_id_length) return std::nullopt;
  const auto topic_id = Uuid::parse(rest.substr(all_tails_prefix.size(), topic_id_length));
  if (!topic_id) return std::nullopt;
  rest.remove_prefix(all_tails_prefix.size() + topic_id_length + 1);
  Tail tail{.size_bytes = object.size_bytes, .modified_ms = object.modified_ms};
  tail.partition = {*topic_id, take_key_field<int32_t>(rest)};
  tail.from = Offset(take_key_field<int64_t>(rest));
  tail.to = Offset(take_key_field<int64_t>(rest));
  tail.epoch = LeaderEpoch(take_key_field<int32_t>(rest));
  tail.log_start = Offset(take_key_field<int64_t>(rest));
  tail.writer = LeaderEpoch(take_key_field<int32_t>(rest));
  tail.sequence = take_key_field<int64_t>(rest);
  tail.crc32c = take_key_field<uint32_t>(rest, 16);
  tail.follows_gap = rest.starts_with("gap");
  const bool is_plausible = tail.partition.index >= 0 && Offset(0) <= tail.log_start && tail.log_start <= tail.from &&
                            tail.from <= tail.to && LeaderEpoch(0) <= tail.epoch && tail.epoch <= tail.writer &&
                            tail.sequence >= 0 && tail.sequence < INT64_MAX / 2;
  return is_plausible && tail.key() == object.key ? std::optional(tail) : std::nullopt;
}

LeaderEpoch epoch_before(const LeaderEpochs& epochs, Offset offset) {
  return epochs.epoch_of(offset - 1).value_or(LeaderEpoch(0));
}

bool is_in_history(const Tail& tail, const History& history) {
  return tail.to <= history.end && tail.epoch == epoch_before(history.epochs, tail.to);
}

std::vector<Tail> chain_from(Offset start, std::vector<Tail> tails) {
  std::ranges::sort(tails, {}, &Tail::from);
  const auto is_older = [](const Tail* a, const Tail* b) { return a->recency() < b->recency(); };
  std::priority_queue<const Tail*, std::vector<const Tail*>, decltype(is_older)> started(is_older);
  std::vector<Tail> chain;
  for (auto next = tails.begin();; start = chain.back().to) {
    for (; next != tails.end() && next->from <= start; ++next) started.push(&*next);
    while (!started.empty() && started.top()->to <= start) started.pop();
    if (started.empty()) return chain;
    chain.push_back(*started.top());
  }
}

result<Bytes, std::string> encode_tail(Tail& tail, Bytes batches, const LeaderEpochs& epochs) {
  MOLDAU_TRY(const size_t checked_bytes, check_tail_batches(batches, tail.to));
  if (checked_bytes != batches.size()) return fail(fmt::format("a batch is not below offset {}", tail.to));
  protocol::BatchBuilder builder({.base_offset = tail.to, .leader_epoch = tail.writer, .is_control = true});
  builder.append(0, ByteView(tail_trailer_key), storage::encode_leader_epochs(epochs));
  const Bytes trailer = builder.finish();
  batches.insert(batches.end(), trailer.begin(), trailer.end());
  tail.size_bytes = batches.size();
  tail.crc32c = crc32c(batches);
  return batches;
}

result<TailContents, std::string> decode_tail(const Tail& tail, Bytes object) {
  if (crc32c(object) != tail.crc32c) return fail(std::string("checksum mismatch"));
  MOLDAU_TRY(const size_t size_bytes, check_tail_batches(object, tail.to));
  const auto trailer = protocol::BatchCursor(ByteView(object).subspan(size_bytes)).next();
  if (!trailer || !*trailer || (*trailer)->magic != 2) return fail(std::string("the leader epochs are missing"));
  protocol::RecordIterator records((*trailer)->bytes, object.size());
  const auto record = records.next();
  if (!record || *record == nullptr || !equal((*record)->key.value_or(ByteView()), tail_trailer_key))
    return fail(std::string("it has an unknown format"));
  MOLDAU_TRY(LeaderEpochs epochs, storage::decode_leader_epochs((*record)->value.value_or(ByteView())));
  object.resize(size_bytes);
  return TailContents{std::move(object), std::move(epochs)};
}

}  // namespace moldau::tiers
