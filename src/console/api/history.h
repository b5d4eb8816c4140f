// History: throughput, lag and latency over the last hour, computed from samples of the cluster's offsets. Pure.
//
// Owned by the console and used on its thread. It holds every topic and group, whoever may see them. Besides the latest
// sample, it keeps at most `max_series` rings of 1,440 bytes for each of three figures: produced, consumed and lag.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "console/api/series.h"
#include "server/offset_sample.h"

namespace moldau::console {

class History {
 public:
  static constexpr size_t max_series = 1000;
  static constexpr int64_t window_ms = 3600'000;
  static constexpr int64_t min_interval_ms = window_ms / history_points;

  // In milliseconds, up to 25% too high; unknown_value if there were no requests.
  struct Latency {
    float median = unknown_value;
    float p99 = unknown_value;
  };
  // Rates are records per second since the previous point. Internal topics do not count.
  struct Totals {
    int64_t time_ms = 0;
    float produced = 0;
    float consumed = 0;
    float lag = 0;
    Latency produce;
    Latency fetch;
    bool is_complete = true;  // if not, the totals omit some partitions or groups
  };
  struct Topic {
    struct Range {
      int64_t start = -1;  // -1 if unknown
      int64_t end = -1;
      int64_t new_records = -1;  // see OffsetSample::Log
    };
    Uuid id;
    std::vector<Range> partitions;
    Series produced;
    bool is_present = false;  // in the latest sample
  };
  // One group in one topic.
  struct Reader {
    std::vector<server::OffsetSample::Commit> commits;
    Series consumed;  // the growth of the committed offsets
    Series lag;
    bool is_present = false;  // in the latest sample
  };
  using Readers = std::map<std::string, Reader>;  // by topic

  // Adds a point, except for the first sample, which is the baseline. `time_ms` must increase.
  void record(server::OffsetSample sample, int64_t time_ms);
  // The time until the next sample: ten seconds for each 20,000 partitions and offsets or part thereof, up to a minute.
  [[nodiscard]] int64_t interval_ms() const { return interval_ms_; }

  // The points of the last hour, oldest first, and the number of the first of them in each Series.
  [[nodiscard]] const std::deque<Totals>& totals() const { return totals_; }
  [[nodiscard]] int64_t first_point() const { return next_point_ - std::ssize(totals_); }
  [[nodiscard]] const std::unordered_map<std::string, Topic>& topics() const { return topics_; }
  [[nodiscard]] const std::unordered_map<std::string, Readers>& groups() const { return groups_; }
  // Whether the latest sample omits the topics in which nothing happens.
  [[nodiscard]] bool is_sparse() const { return is_sparse_; }
  // Null if the latest sample does not have it.
  [[nodiscard]] const Topic* find_topic(const std::string& name) const;
  [[nodiscard]] const Readers* find_group(const std::string& id) const;

 private:
  void record_topics(const server::OffsetSample& sample, float seconds, Totals& totals);
  void record_readers(server::OffsetSample& sample, float seconds, Totals& totals);
  void store_point();

  std::deque<Totals> totals_;
  std::unordered_map<std::string, Topic> topics_;
  std::unordered_map<std::string, Readers> groups_;
  server::OffsetSample::Latencies produce_{};
  server::OffsetSample::Latencies fetch_{};
  std::optional<int64_t> sampled_ms_;
  int64_t interval_ms_ = min_interval_ms;
  bool is_sparse_ = false;
  int64_t next_point_ = 0;
  int64_t incomplete_until_ = -1;  // the last point from which a reader may have been missing
};

}  // namespace moldau::console
