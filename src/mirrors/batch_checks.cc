#include "mirrors/batch_checks.h"

#include <fmt/format.h>

#include "protocol/legacy_batch.h"

namespace moldau::mirrors {

using protocol::RecordBatchHeader;

bool is_same_batch(const RecordBatchHeader& a, const RecordBatchHeader& b, bool is_compacted) {
  if (is_compacted && (a.magic < 2 || b.magic < 2)) return true;  // a cleaner rewrites even their offsets
  return a.base_offset == b.base_offset && a.last_offset() == b.last_offset() && a.leader_epoch == b.leader_epoch &&
         (is_compacted ? a.producer_id == b.producer_id && a.base_sequence == b.base_sequence : a.crc == b.crc);
}

// The checksum covers neither the offset nor the leader epoch.
static std::string corruption_of(ByteView batch, const RecordBatchHeader& header, Offset highest_start,
                                 LeaderEpoch first_own_epoch) {
  if (!protocol::is_crc_valid_any_magic(batch)) return "a wrong checksum";
  if (header.base_offset.value() < 0 || header.last_offset_delta < 0 || header.base_offset > highest_start ||
      highest_start.value() > INT64_MAX / 2)
    return fmt::format("the impossible offset {}", header.base_offset);
  if (header.leader_epoch >= first_own_epoch) return fmt::format("the impossible leader epoch {}", header.leader_epoch);
  return "";
}

CheckedBatches check_batches(ByteView records, const LogTail& tail, Offset source_end, LeaderEpoch first_own_epoch) {
  CheckedBatches checked;
  Offset end = tail.end;
  LeaderEpoch epoch = tail.last_epoch;
  const auto corrupt = [&](std::string_view what) {
    checked.fault = fmt::format("the source's batch at or after offset {} has {}", end, what);
    return checked;
  };
  const auto diverged = [&](std::string reason) {
    checked.fault = std::move(reason);
    checked.has_diverged = true;
    return checked;
  };
  protocol::BatchCursor cursor(records);
  while (true) {
    const auto next = cursor.next();
    if (!next) return corrupt("a malformed header");
    if (!*next) return checked;
    const ByteView batch = (*next)->bytes;
    const RecordBatchHeader header = protocol::read_header_any_magic(batch);
    // Apache Kafka notes its high watermark before it reads, so committed batches can go beyond it, but without a gap.
    if (const std::string what = corruption_of(batch, header, std::max(source_end, end), first_own_epoch);
        !what.empty())
      return corrupt(what);
    const bool is_first = checked.batches.empty();
    const bool is_old = header.next_offset() <= end;
    if (is_old && !is_first) return corrupt(fmt::format("the impossible offset {}", header.base_offset));
    if (is_old && header.next_offset() < end) continue;
    if (tail.last_batch && !std::exchange(checked.has_compared, true) &&
        !(is_old ? is_same_batch(header, *tail.last_batch, tail.is_compacted) : tail.is_compacted))
      return diverged(fmt::format("the source has other records at offset {}", end - 1));
    if (is_old) continue;
    if (header.base_offset < end && !(is_first && tail.is_empty))
      return diverged(fmt::format("the source has other records at offset {}", header.base_offset));
    if (header.leader_epoch > no_leader_epoch && header.leader_epoch < epoch)
      return diverged(fmt::format("the source's leader epoch falls from {} to {} at offset {}", epoch,
                                  header.leader_epoch, header.base_offset));
    if (is_first) checked.first_offset = header.base_offset;
    checked.batches = ByteView(is_first ? batch.data() : checked.batches.data(), batch.data() + batch.size());
    checked.last = header;
    end = header.next_offset();
    epoch = std::max(epoch, header.leader_epoch);
  }
}

}  // namespace moldau::mirrors
