// Feeds malicious bytes to all code that reads batches: batch and record iteration, legacy formats, and validation. If
// validation accepts a batch, reading the batch must yield the record count in its header.
#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "protocol/batch_validation.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_timestamp_iterator.h"

using namespace moldau;
using namespace moldau::protocol;

namespace {

constexpr size_t max_fuzz_decompressed_bytes = 1 << 20;

struct RecordCount {
  int32_t records = 0;
  bool is_complete = false;
};

RecordCount count_records(ByteView batch) {
  RecordIterator records(batch, max_fuzz_decompressed_bytes);
  std::vector<OffsetAndTimestamp> seen;
  RecordCount count;
  while (true) {
    const auto record = records.next();
    if (!record) return count;
    if (*record == nullptr) break;
    seen.push_back({(*record)->offset, (*record)->timestamp_ms});
    ++count.records;
    for (const RecordHeader& header : (*record)->headers) (void)header;
  }
  count.is_complete = true;
  // For a complete batch, RecordTimestampIterator must agree with RecordIterator. (For a truncated batch,
  // RecordTimestampIterator may stop one record earlier because it reads ahead.)
  RecordTimestampIterator timestamps(batch);
  for (const OffsetAndTimestamp& expected : seen) {
    const auto entry = timestamps.next();
    MOLDAU_ASSERT(entry && *entry == expected);
  }
  const auto end = timestamps.next();
  MOLDAU_ASSERT(end && !*end);
  return count;
}

void check_append(ByteView batch, uint8_t config_bits) {
  Bytes bytes = to_bytes(batch);
  ValidationSettings settings;
  settings.is_compacted = (config_bits & 1) != 0;
  if ((config_bits & 2) != 0) settings.timestamp_type = TimestampType::log_append_time;
  if ((config_bits & 4) != 0) settings.codec = static_cast<Codec>((config_bits >> 4) % 5);
  // Fix the CRC; otherwise almost every input would fail the CRC check.
  const uint32_t crc = batch_crc(bytes);
  store_be(bytes.data() + 17, crc);
  const auto validated =
      validate_batch(bytes, AppendOrigin::client, settings, Offset(70), LeaderEpoch(3), 1'750'000'000'000);
  if (!validated) {
    MOLDAU_ASSERT(validated.error().code != ErrorCode::none && !validated.error().message.empty());
    return;
  }
  const ByteView written = validated->rewritten ? ByteView(*validated->rewritten) : ByteView(bytes);
  MOLDAU_ASSERT(is_batch_crc_valid(written));
  MOLDAU_ASSERT(validated->header.base_offset == Offset(70));
  const RecordCount count = count_records(written);
  MOLDAU_ASSERT(!count.is_complete || count.records == validated->header.count);
}

}  // namespace

// The first byte selects the topic's settings.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const ByteView bytes(reinterpret_cast<const std::byte*>(data) + 1, size - 1);
  (void)extract_single_batch(bytes, 13);
  BatchCursor cursor(bytes);
  while (true) {
    const auto batch = cursor.next();
    if (!batch || !*batch) return 0;
    if ((*batch)->magic < 2) {
      (void)read_legacy_batch((*batch)->bytes, max_fuzz_decompressed_bytes);
    } else {
      (void)count_records((*batch)->bytes);
      check_append((*batch)->bytes, data[0]);
    }
  }
}
