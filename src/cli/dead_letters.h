// The dead letters of a topic.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>
#include <vector>

#include "client/dead_letter.h"

namespace moldau::cli {

// Reads the letters of a topic, up to its end at the time of begin().
class DeadLetterReader {
 public:
  // `options` limit the letters' size; the isolation level is always read_committed.
  DeadLetterReader(client::Cluster& cluster, std::string topic, client::FetchOptions options)
      : cluster_(cluster), topic_(std::move(topic)), fetcher_(cluster, committed_only(options)) {}

  // Skips those that have been sent back, unless it is to begin `from_first`.
  client::task<client::client_result<>> begin(bool from_first);
  // Returns some of them; none at the end, or if it has found none when the environment's uptime reaches `deadline_ms`.
  client::task<client::client_result<std::vector<client::DeadLetter>>> read(int64_t deadline_ms = INT64_MAX);
  // The number of offsets behind what read() has returned.
  [[nodiscard]] int64_t unread() const;

 private:
  static client::FetchOptions committed_only(client::FetchOptions options) {
    options.isolation = client::Isolation::read_committed;
    return options;
  }
  client::task<bool> may_skip_strays();

  client::Cluster& cluster_;
  std::string topic_;
  client::Fetcher fetcher_;
  std::map<client::TopicPartition, int64_t> positions_;
  std::map<client::TopicPartition, int64_t> ends_;
  bool takes_dead_letters_ = false;  // the topic's setting, once it has been read
};

[[nodiscard]] boost::json::object letter_json(const client::DeadLetter& letter);

}  // namespace moldau::cli
