// Feeds arbitrary keys and values of __moldau_schedule_state to their decoders. What decodes must survive encoding, and
// the operations of a replay.
#include "base/assert.h"
#include "schedules/delivery/journal_entry.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  const ByteView input(reinterpret_cast<const std::byte*>(data), size);
  if (const auto key = delivery::decode_journal_key(input))
    MOLDAU_ASSERT(delivery::decode_journal_key(encode(*key)) == key);
  const auto value = delivery::decode_journal_value(input);
  if (!value) return 0;
  const auto again = delivery::decode_journal_value(encode(*value));
  MOLDAU_ASSERT(again && encode(*again) == encode(*value));
  delivery::OffsetSet done = value->done_offsets;
  done.add(value->target.intent_offsets);
  MOLDAU_ASSERT(value->target.intent_offsets.without(done).empty() && done.count() >= value->done_offsets.count());
  (void)value->target.position_after_intent().is_before(value->target.position);
  return 0;
}
