#include "http/series_limiter.h"

#include <algorithm>

#include "http/sum_partitions.h"

namespace moldau::http {

namespace {

// A topic has a problem if one of these is above 0.
constexpr std::string_view topic_problem_metrics[] = {"kafka_topic_partition_under_replicated_partition",
                                                      "kafka_cluster_partition_underminisr",
                                                      "moldau_quarantined_ranges",
                                                      "moldau_log_uncleanable",
                                                      "moldau_schedule_stalled",
                                                      "moldau_schedule_undeliverable_records",
                                                      "moldau_remote_upload_lag_bytes",
                                                      "moldau_remote_upload_lag_seconds"};
constexpr std::string_view topic_size_metrics[] = {"moldau_log_size_bytes", "moldau_partition_received_bytes_total",
                                                   "moldau_partition_sent_bytes_total"};
constexpr double behind_seconds = 60;

bool is_group_label(std::string_view label) { return label == "group" || label == "consumergroup"; }

// The topic or group of a sample is its first label; null for a total.
const std::string* subject_of(const MetricSample& sample) {
  return sample.labels.empty() ? nullptr : &sample.labels.front().second;
}

struct Candidate {
  std::string_view name;
  int urgency = 0;
  double size = 0;
  size_t cost = 0;
};

// Chooses the most important candidates whose costs fit into the budget. The size of one that was kept before counts
// double, so that similar ones do not replace each other in every scrape.
std::unordered_set<std::string> choose_candidates(const std::unordered_map<std::string_view, Candidate>& by_name,
                                                  const std::unordered_set<std::string>& kept_before, size_t budget) {
  std::vector<Candidate> ranked;
  for (const auto& [name, candidate] : by_name) {
    if (name == other_label_value) continue;  // a group may have this name
    Candidate& entry = ranked.emplace_back(candidate);
    entry.name = name;
    if (kept_before.contains(std::string(name))) entry.size = 2 * entry.size + 1;
  }
  std::sort(ranked.data(), ranked.data() + ranked.size(), [](const Candidate& a, const Candidate& b) {
    if (a.urgency != b.urgency) return a.urgency > b.urgency;
    return a.size != b.size ? a.size > b.size : a.name.compare(b.name) < 0;
  });
  std::unordered_set<std::string> kept;
  for (const Candidate& candidate : ranked) {
    if (candidate.cost > budget) continue;
    budget -= candidate.cost;
    kept.emplace(candidate.name);
  }
  return kept;
}

// Replaces the samples of the omitted topics or groups by one. Returns it, or null if there is none.
MetricSample* aggregate_omitted(MetricFamily& family, const std::unordered_set<std::string>& kept) {
  const bool uses_maximum = is_aggregated_by_maximum(family);
  std::vector<MetricSample> samples;
  MetricSample other;
  for (MetricSample& sample : family.samples) {
    const std::string* subject = subject_of(sample);
    if (subject == nullptr || kept.contains(*subject)) {
      samples.push_back(std::move(sample));
      continue;
    }
    if (other.labels.empty())
      for (const auto& [label, value] : sample.labels)
        if (label == "topic" || is_group_label(label)) other.labels.emplace_back(label, other_label_value);
    other.value = uses_maximum ? std::max(other.value, sample.value) : other.value + sample.value;
  }
  family.samples = std::move(samples);
  // Broker ids cannot be summed.
  if (other.labels.empty() || family.name == "kafka_topic_partition_leader") return nullptr;
  return &family.samples.emplace_back(std::move(other));
}

size_t count_series(const std::vector<MetricFamily*>& families) {
  size_t count = 0;
  for (const MetricFamily* family : families) count += family->samples.size();
  return count;
}

}  // namespace

void SeriesLimiter::apply(std::vector<MetricFamily>& families) {
  std::vector<MetricFamily*> of_topics;
  std::vector<MetricFamily*> of_groups;
  for (MetricFamily& family : families) {
    if (family.samples.empty() || family.samples.front().labels.empty() || family.name.starts_with("kafka_client_"))
      continue;
    const std::string& label = family.samples.front().labels.front().first;
    if (label == "topic") of_topics.push_back(&family);
    if (is_group_label(label)) of_groups.push_back(&family);
  }
  const auto topics = static_cast<double>(limit_topics(of_topics));
  const auto groups = static_cast<double>(limit_groups(of_groups));
  families.push_back(
      {"moldau_metrics_omitted",
       "Topics and groups that this scrape aggregates under the name (other).",
       MetricKind::gauge,
       {{.labels = {{"kind", "topic"}}, .value = topics}, {.labels = {{"kind", "group"}}, .value = groups}}});
}

size_t SeriesLimiter::limit_topics(const std::vector<MetricFamily*>& families) {
  std::unordered_map<std::string_view, Candidate> topics;
  for (const MetricFamily* family : families) {
    const bool is_problem = std::ranges::count(topic_problem_metrics, family->name) > 0;
    const bool is_size = std::ranges::count(topic_size_metrics, family->name) > 0;
    if (!is_problem && !is_size) continue;
    for (const MetricSample& sample : family->samples) {
      Candidate& topic = topics[*subject_of(sample)];
      topic.cost = 1;
      if (is_size) topic.size += sample.value;
      if (is_problem && sample.value > 0) topic.urgency = 1;
    }
  }
  if (topics.size() <= limits_.topics) {
    kept_topics_.clear();
    counters_.clear();
    return 0;
  }
  Names kept = choose_candidates(topics, kept_topics_, limits_.topics);
  const size_t omitted = topics.size() - kept.size();
  for (MetricFamily* family : families) {
    const bool is_counter = family->kind == MetricKind::counter;
    const double counted = is_counter ? advance_counter(*family, kept) : 0;
    MetricSample* other = aggregate_omitted(*family, kept);
    if (other != nullptr && is_counter) other->value = counted;
  }
  kept_topics_ = std::move(kept);
  return omitted;
}

double SeriesLimiter::advance_counter(const MetricFamily& family, const Names& kept) {
  std::unordered_map<std::string, double> by_topic;
  by_topic.reserve(family.samples.size());
  for (const MetricSample& sample : family.samples)
    if (const std::string* topic = subject_of(sample)) by_topic[*topic] += sample.value;
  const auto [entry, is_first] = counters_.try_emplace(family.name);
  OtherCounter& counter = entry->second;
  for (const auto& [topic, value] : by_topic) {
    const auto last = counter.last_by_topic.find(topic);
    const double increase = value - (last == counter.last_by_topic.end() ? 0 : last->second);
    // A topic's own series shows an increase only if it is in both scrapes.
    if (increase > 0 && !(kept.contains(topic) && (is_first || kept_topics_.contains(topic))))
      counter.value += increase;
  }
  counter.last_by_topic = std::move(by_topic);
  return counter.value;
}

size_t SeriesLimiter::limit_groups(const std::vector<MetricFamily*>& families) {
  if (count_series(families) > limits_.group_series)
    for (MetricFamily* family : families) sum_partitions(*family);
  if (count_series(families) <= limits_.group_series) {
    kept_groups_.clear();
    return 0;
  }
  constexpr int has_members = 1, is_behind = 2;
  std::unordered_map<std::string_view, Candidate> groups;
  for (const MetricFamily* family : families) {
    const bool is_time_lag = family->name == "moldau_group_lag_seconds";
    const bool is_share_lag = family->name == "moldau_share_group_lag_records";
    const bool is_members = family->name == "moldau_group_members";
    for (const MetricSample& sample : family->samples) {
      Candidate& group = groups[*subject_of(sample)];
      ++group.cost;
      if (is_members && sample.value > 0) group.urgency |= has_members;
      if (is_share_lag) group.size = std::max(group.size, sample.value);
      if (is_time_lag && sample.value > behind_seconds) {
        group.urgency |= is_behind;
        group.size = std::max(group.size, sample.value);
      }
    }
  }
  kept_groups_ = choose_candidates(groups, kept_groups_, limits_.group_series);
  const size_t omitted = groups.size() - kept_groups_.size();
  for (MetricFamily* family : families) aggregate_omitted(*family, kept_groups_);
  return omitted;
}

}  // namespace moldau::http
