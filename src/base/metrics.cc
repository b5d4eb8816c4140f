#include "base/metrics.h"

#include <map>

#include "base/assert.h"

namespace moldau {

struct MetricRegistry::Series {
  std::string name;
  std::string help;
  MetricKind kind;
  MetricLabels labels;
  Counter counter;
  Gauge gauge;
  std::unique_ptr<LatencyHistogram> histogram;
  Series* previous = nullptr;  // accessed only by the owning shard
  std::atomic<Series*> next{nullptr};
};

namespace {

std::string key_of(std::string_view name, const MetricLabels& labels) {
  std::string key(name);
  for (const auto& [label, value] : labels) {
    key += '\0';
    key += label;
    key += '\0';
    key += value;
  }
  return key;
}

struct ScrapeGuard {
  explicit ScrapeGuard(std::atomic<int>& active_scrapes) : scrapes(active_scrapes) { scrapes.fetch_add(1); }
  ~ScrapeGuard() { scrapes.fetch_sub(1); }
  ScrapeGuard(const ScrapeGuard&) = delete;
  ScrapeGuard& operator=(const ScrapeGuard&) = delete;
  std::atomic<int>& scrapes;
};

}  // namespace

MetricRegistry::MetricRegistry() = default;
MetricRegistry::~MetricRegistry() = default;

const std::shared_ptr<MetricRegistry::Series>& MetricRegistry::get_or_create(std::string_view name,
                                                                             std::string_view help, MetricKind kind,
                                                                             MetricLabels labels) {
  auto& slot = series_by_key_[key_of(name, labels)];
  if (slot) {
    MOLDAU_ASSERT_MSG(slot->kind == kind, "a metric cannot be registered again with a different kind");
    return slot;
  }
  slot = std::make_shared<Series>();
  slot->name = name;
  slot->help = help;
  slot->kind = kind;
  slot->labels = std::move(labels);
  if (kind == MetricKind::histogram) slot->histogram = std::make_unique<LatencyHistogram>();
  slot->previous = last_;
  // Link the series into the list only after it is fully initialized, because concurrent scrapes traverse the list.
  (last_ != nullptr ? last_->next : first_).store(slot.get());
  last_ = slot.get();
  return slot;
}

Counter& MetricRegistry::counter(std::string_view name, std::string_view help, MetricLabels labels) {
  return get_or_create(name, help, MetricKind::counter, std::move(labels))->counter;
}
Gauge& MetricRegistry::gauge(std::string_view name, std::string_view help, MetricLabels labels) {
  return get_or_create(name, help, MetricKind::gauge, std::move(labels))->gauge;
}
LatencyHistogram& MetricRegistry::histogram(std::string_view name, std::string_view help, MetricLabels labels) {
  return *get_or_create(name, help, MetricKind::histogram, std::move(labels))->histogram;
}
std::shared_ptr<Counter> MetricRegistry::shared_counter(std::string_view name, std::string_view help,
                                                        MetricLabels labels) {
  const std::shared_ptr<Series>& series = get_or_create(name, help, MetricKind::counter, std::move(labels));
  return {series, &series->counter};
}

void MetricRegistry::retire(std::string_view name, const MetricLabels& labels) {
  const auto found = series_by_key_.find(key_of(name, labels));
  if (found == series_by_key_.end()) return;
  unlink(*found->second);
  retired_.push_back(std::move(found->second));
  series_by_key_.erase(found);
  free_retired();
}

// `series.next` stays intact, so a scrape that is reading this series can continue from it.
void MetricRegistry::unlink(Series& series) {
  Series* const next = series.next.load();
  (series.previous != nullptr ? series.previous->next : first_).store(next);
  (next != nullptr ? next->previous : last_) = series.previous;
}

// All accesses to `active_scrapes_` and to the list are sequentially consistent. If no scrape is active here, every
// later scrape starts after unlink() and cannot reach a retired series, so those series can be freed. Otherwise they
// are kept until the next call.
void MetricRegistry::free_retired() {
  if (active_scrapes_.load() == 0) retired_.clear();
}

std::vector<MetricFamily> MetricRegistry::collect() const {
  const ScrapeGuard guard(active_scrapes_);
  std::vector<MetricFamily> families;
  std::unordered_map<std::string_view, size_t> family_indexes;
  for (const Series* series = first_.load(); series != nullptr; series = series->next.load()) {
    const auto [found, is_new] = family_indexes.try_emplace(series->name, families.size());
    if (is_new) families.push_back({series->name, series->help, series->kind, {}});
    MetricSample sample{.labels = series->labels};
    switch (series->kind) {
      case MetricKind::counter:
        sample.value = static_cast<double>(series->counter.value());
        break;
      case MetricKind::gauge:
        sample.value = static_cast<double>(series->gauge.value());
        break;
      case MetricKind::histogram:
        sample.sum_us = series->histogram->sum_us();
        sample.buckets.reserve(LatencyHistogram::bucket_count);
        for (int i = 0; i < LatencyHistogram::bucket_count; ++i) sample.buckets.push_back(series->histogram->bucket(i));
    }
    families[found->second].samples.push_back(std::move(sample));
  }
  return families;
}

void merge_metrics(std::vector<MetricFamily>& into, std::vector<MetricFamily> from) {
  std::unordered_map<std::string, size_t> families;
  for (size_t i = 0; i < into.size(); ++i) families.emplace(into[i].name, i);
  for (MetricFamily& family : from) {
    const auto [found, is_new] = families.try_emplace(family.name, into.size());
    if (is_new) {
      into.push_back(std::move(family));
      continue;
    }
    MetricFamily& target = into[found->second];
    std::map<MetricLabels, size_t> samples;
    for (size_t i = 0; i < target.samples.size(); ++i) samples.emplace(target.samples[i].labels, i);
    for (MetricSample& sample : family.samples) {
      const auto [sample_it, is_new_sample] = samples.try_emplace(sample.labels, target.samples.size());
      if (is_new_sample) {
        target.samples.push_back(std::move(sample));
        continue;
      }
      MetricSample& sum = target.samples[sample_it->second];
      sum.value += sample.value;
      sum.sum_us += sample.sum_us;
      if (sum.buckets.size() < sample.buckets.size()) sum.buckets.resize(sample.buckets.size());
      for (size_t i = 0; i < sample.buckets.size(); ++i) sum.buckets[i] += sample.buckets[i];
    }
  }
}

}  // namespace moldau
