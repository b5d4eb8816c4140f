// Metrics: counters, gauges and latency histograms that can be scraped while they are being updated.
//
// Each shard owns one MetricRegistry and is the only writer of its metrics, so updates need neither locks nor atomic
// read-modify-write instructions. `collect` may run concurrently on any other thread: each value is read atomically,
// but the values do not form a consistent snapshot. A metric lives until its registry is destroyed or the metric is
// retired (because its topic was deleted, for example). Values that are cheap to compute on demand (log sizes, lag) do
// not belong here: the scrape handler adds them to MetricFamilies.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace moldau {

// A metric whose value never decreases.
class Counter {
 public:
  void add(uint64_t n = 1) { value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

class Gauge {
 public:
  void set(int64_t value) { value_.store(value, std::memory_order_relaxed); }
  void add(int64_t n) { value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed); }
  [[nodiscard]] int64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> value_{0};
};

// A histogram of durations in microseconds, with log-linear buckets: four per power of two, so a bucket's width is at
// most 25% of its lower bound. The last bucket, which starts at about 117 s, has no upper bound.
class LatencyHistogram {
 public:
  static constexpr int sub_buckets = 4;
  static constexpr int bucket_count = 104;

  void record_us(int64_t duration_us) {
    const auto us = static_cast<uint64_t>(duration_us < 0 ? 0 : duration_us);
    add(buckets_[static_cast<size_t>(bucket_of(us))], 1);
    add(sum_us_, us);
  }

  // bucket_of() returns the index of the bucket for a duration. upper_bound_us() returns a bucket's inclusive upper
  // bound, although the last bucket also counts all longer durations.
  [[nodiscard]] static constexpr int bucket_of(uint64_t us) {
    if (us < sub_buckets) return static_cast<int>(us);
    const int exponent = static_cast<int>(std::bit_width(us)) - 1;  // at least 2
    const int bucket = (exponent - 1) * sub_buckets + static_cast<int>((us >> (exponent - 2)) & 3);
    return bucket < bucket_count ? bucket : bucket_count - 1;
  }
  [[nodiscard]] static constexpr uint64_t upper_bound_us(int bucket) {
    if (bucket < sub_buckets) return static_cast<uint64_t>(bucket);
    const int exponent = bucket / sub_buckets + 1;
    const auto sub = static_cast<uint64_t>(bucket % sub_buckets);
    return ((sub + 5) << (exponent - 2)) - 1;
  }

  [[nodiscard]] uint64_t bucket(int index) const {
    return buckets_[static_cast<size_t>(index)].load(std::memory_order_relaxed);
  }
  [[nodiscard]] uint64_t sum_us() const { return sum_us_.load(std::memory_order_relaxed); }

 private:
  static void add(std::atomic<uint64_t>& to, uint64_t n) {
    to.store(to.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
  }
  std::array<std::atomic<uint64_t>, bucket_count> buckets_{};
  std::atomic<uint64_t> sum_us_{0};
};

enum class MetricKind : uint8_t { counter, gauge, histogram };

using MetricLabels = std::vector<std::pair<std::string, std::string>>;

// The value of one series at the time of a scrape: `value` for counters and gauges; `buckets` (indexed like
// LatencyHistogram's) and `sum_us` for histograms.
struct MetricSample {
  MetricLabels labels;
  double value = 0;
  std::vector<uint64_t> buckets;
  uint64_t sum_us = 0;
};

struct MetricFamily {
  std::string name;  // follows Prometheus's conventions: moldau_requests_total, moldau_request_latency_seconds
  std::string help;  // one sentence
  MetricKind kind = MetricKind::counter;
  std::vector<MetricSample> samples;

  // Appends a sample of a counter or a gauge.
  void add(auto value, MetricLabels labels = {}) {
    samples.push_back({.labels = std::move(labels), .value = static_cast<double>(value)});
  }
};

// The metrics that are computed during a scrape. The references that it returns stay valid until take().
class MetricFamilies {
 public:
  MetricFamily& gauge(std::string name, std::string help) {
    return families_.emplace_back(std::move(name), std::move(help), MetricKind::gauge);
  }
  MetricFamily& counter(std::string name, std::string help) {
    return families_.emplace_back(std::move(name), std::move(help), MetricKind::counter);
  }
  [[nodiscard]] std::vector<MetricFamily> take() {
    return {std::move_iterator(families_.begin()), std::move_iterator(families_.end())};
  }

 private:
  std::deque<MetricFamily> families_;
};

class MetricRegistry {
 public:
  MetricRegistry();
  ~MetricRegistry();
  MetricRegistry(const MetricRegistry&) = delete;
  MetricRegistry& operator=(const MetricRegistry&) = delete;

  // Returns the metric with this name and these labels, and creates it if necessary. The reference stays valid until
  // `retire`. All series with the same name must have the same kind (asserted). Call only on the owning shard.
  Counter& counter(std::string_view name, std::string_view help, MetricLabels labels = {});
  Gauge& gauge(std::string_view name, std::string_view help, MetricLabels labels = {});
  LatencyHistogram& histogram(std::string_view name, std::string_view help, MetricLabels labels = {});

  // Like `counter`, for callers that may still increment the counter after `retire`. Call only on the owning shard; any
  // thread may release the returned pointer.
  [[nodiscard]] std::shared_ptr<Counter> shared_counter(std::string_view name, std::string_view help,
                                                        MetricLabels labels);

  // Removes a series from the scrape results. References returned by `counter`, `gauge` or `histogram` become invalid.
  // A series registered again under the same name and labels starts at 0. Call only on the owning shard.
  void retire(std::string_view name, const MetricLabels& labels);

  // Returns all series that are not retired, grouped by name in registration order. May be called on any thread.
  [[nodiscard]] std::vector<MetricFamily> collect() const;

 private:
  struct Series;
  const std::shared_ptr<Series>& get_or_create(std::string_view name, std::string_view help, MetricKind kind,
                                               MetricLabels labels);
  void unlink(Series& series);
  void free_retired();

  std::unordered_map<std::string, std::shared_ptr<Series>> series_by_key_;  // accessed only by the owning shard
  Series* last_ = nullptr;                                                  // accessed only by the owning shard
  // Series that are unlinked from the list but that a scrape may still be reading. Accessed only by the owning shard.
  std::vector<std::shared_ptr<Series>> retired_;
  std::atomic<Series*> first_{nullptr};
  mutable std::atomic<int> active_scrapes_{0};  // scrapes in progress
};

// Merges the metrics of several shards: adds up samples with the same name and labels.
void merge_metrics(std::vector<MetricFamily>& into, std::vector<MetricFamily> from);

}  // namespace moldau
