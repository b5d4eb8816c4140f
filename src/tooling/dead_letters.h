// Reads and formats the records of a dead-letter topic.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>
#include <vector>

#include "client/dead_letter.h"
#include "serde/record_codec.h"

namespace moldau::tooling {

// Reads a dead-letter topic up to the end offsets that it had when begin() was called.
class DeadLetterReader {
 public:
  // `options` limit the fetch size; the isolation level is always read_committed.
  DeadLetterReader(client::Cluster& cluster, std::string topic, client::FetchOptions options)
      : cluster_(cluster), topic_(std::move(topic)), fetcher_(cluster, with_read_committed(options)) {}

  // Looks up the offsets to read; call this before read(). Starts after the dead letters that were already resent,
  // unless `from_beginning` is set.
  client::task<client::client_result<>> begin(bool from_beginning);
  // Returns the next dead letters. The result is empty at the end of the topic, or if none were found before the
  // environment's uptime reached `deadline_ms`.
  client::task<client::client_result<std::vector<client::DeadLetter>>> read(int64_t deadline_ms = INT64_MAX);
  // The number of offsets that remain to be read.
  [[nodiscard]] int64_t remaining_offsets() const;

 private:
  static client::FetchOptions with_read_committed(client::FetchOptions options) {
    options.isolation = client::Isolation::read_committed;
    return options;
  }
  client::task<bool> may_skip_invalid_records();

  client::Cluster& cluster_;
  std::string topic_;
  client::Fetcher fetcher_;
  std::map<client::TopicPartition, int64_t> positions_;
  std::map<client::TopicPartition, int64_t> end_offsets_;
  bool is_dead_letter_topic_ = false;  // cached from the topic config
};

// The key and value are decoded if possible, and shortened. Blocks, like RecordCodec::decode().
[[nodiscard]] boost::json::object dead_letter_json(const client::DeadLetter& dead_letter, serde::RecordCodec& codec,
                                                   size_t max_field_bytes);

}  // namespace moldau::tooling
