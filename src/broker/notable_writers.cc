#include "broker/notable_writers.h"

#include <algorithm>

namespace moldau::broker {

static constexpr size_t max_client_id_bytes = 250;  // longer client ids (up to 32 KB) are truncated

static int64_t last_seen_ms(const NotableWriter& writer) {
  return std::max(writer.last_unsafe_timestamp, writer.last_oversized_timestamp);
}

void NotableWriters::record(std::string_view topic, std::string_view client_id, const TopicWrite& write,
                            int64_t now_ms) {
  NotableWriter& writer = find_or_add(topic, client_id.substr(0, max_client_id_bytes));
  if (write.is_unsafe()) {
    writer.acks = write.acks;
    writer.last_unsafe_timestamp = now_ms;
  }
  if (write.is_oversized()) {
    writer.largest_batch_bytes = std::max(writer.largest_batch_bytes, static_cast<int32_t>(write.largest_batch_bytes));
    writer.last_oversized_timestamp = now_ms;
  }
}

NotableWriter& NotableWriters::find_or_add(std::string_view topic, std::string_view client_id) {
  const auto found = std::ranges::find_if(
      writers_, [&](const NotableWriter& entry) { return entry.client_id == client_id && entry.topic == topic; });
  if (found != writers_.end()) return *found;
  NotableWriter new_writer{.topic = std::string(topic), .client_id = std::string(client_id)};
  if (writers_.size() < max_writers) return writers_.emplace_back(std::move(new_writer));
  return *std::ranges::min_element(writers_, {}, last_seen_ms) = std::move(new_writer);
}

}  // namespace moldau::broker
