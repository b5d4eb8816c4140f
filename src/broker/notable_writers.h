// NotableWriters tracks producers with risky settings: those that used acks=0 or acks=1, or sent batches larger than
// the default max.message.bytes. `moldau doctor` queries this list, because neither the log nor the standard Kafka
// protocol identifies such producers.
//
// Each shard tracks its own connections and keeps the most recently seen entries, keyed by topic and client id.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/messages/describe_producers_response.h"

namespace moldau::broker {

using NotableWriter = protocol::DescribeProducersResponse::NotableWriter;

inline constexpr size_t default_max_message_bytes = 1'048'588;

// A summary of one Produce request's writes to a topic.
struct TopicWrite {
  int16_t acks = -1;
  size_t largest_batch_bytes = 0;

  [[nodiscard]] bool is_unsafe() const { return acks == 0 || acks == 1; }
  [[nodiscard]] bool is_oversized() const { return largest_batch_bytes > default_max_message_bytes; }
  [[nodiscard]] bool is_notable() const { return is_unsafe() || is_oversized(); }
};

class NotableWriters {
 public:
  static constexpr size_t max_writers = 200;

  // Adds or updates the entry for this topic and client id. Requires `write.is_notable()`.
  void record(std::string_view topic, std::string_view client_id, const TopicWrite& write, int64_t now_ms);
  [[nodiscard]] const std::vector<NotableWriter>& all() const { return writers_; }

 private:
  NotableWriter& find_or_add(std::string_view topic, std::string_view client_id);

  std::vector<NotableWriter> writers_;
};

}  // namespace moldau::broker
