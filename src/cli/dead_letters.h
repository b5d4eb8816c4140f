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
  DeadLetterReader(client::Cluster& cluster, std::string topic)
      : cluster_(cluster),
        topic_(std::move(topic)),
        fetcher_(cluster, {.isolation = client::Isolation::read_committed}) {}

  // Skips those that have been sent back, unless it is to begin `from_first`.
  client::task<client::client_result<>> begin(bool from_first);
  // Returns some of them; none at the end.
  client::task<client::client_result<std::vector<client::DeadLetter>>> read();
  // The number of offsets behind what read() has returned.
  [[nodiscard]] int64_t unread() const;

 private:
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
