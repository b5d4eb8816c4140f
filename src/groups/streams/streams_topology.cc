#include "groups/streams/streams_topology.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <set>

namespace moldau::groups {
namespace {

using Subtopology = Topology::Subtopology;
using PartitionCounts = std::map<std::string, int32_t>;  // partition count by topic
using TopicConfigurationError = ConfiguredTopology::TopicConfigurationError;

template <class Names>
std::string summarize_topics(const Names& names) {
  constexpr size_t max_shown = 3;
  std::vector<std::string> first;
  for (const auto& name : names) {
    if (first.size() == max_shown) break;
    first.push_back(name);
  }
  const std::string more =
      names.size() > max_shown ? fmt::format(" and {} additional topics", names.size() - max_shown) : std::string();
  return fmt::format("{}{}", fmt::join(first, ", "), more);
}

std::string format_partition_counts(const PartitionCounts& counts) {
  std::vector<std::string> entries;
  for (const auto& [topic, partitions] : counts) entries.push_back(fmt::format("{}={}", topic, partitions));
  return fmt::format("{{{}}}", fmt::join(entries, ", "));
}

std::vector<std::string> sources_of(const Subtopology& subtopology) {
  std::vector<std::string> sources = subtopology.source_topics;
  for (const auto& topic : subtopology.repartition_source_topics) sources.push_back(topic.name);
  return sources;
}

// Limits the topology size, because resolving a topology iterates over all topics several times without yielding.
constexpr size_t max_topics = 10'000;
constexpr size_t max_subtopologies = 2'000;
// Limits the assignor's work: it visits every task, and a subtopology that takes only a few bytes in a request yields
// one task per source partition.
constexpr int64_t max_tasks = 50'000;
// Limits memory usage, because every task stores a copy of its subtopology id. Kafka Streams uses short numeric ids.
constexpr size_t max_subtopology_id_bytes = 64;

class TopologyConfigurer {
 public:
  TopologyConfigurer(const Topology& topology, const metadata::MetadataImage& image)
      : topology_(topology), image_(image) {}

  result<ConfiguredTopology, std::string> configure() {
    ConfiguredTopology configured;
    if (topics_of(topology_).size() > max_topics)
      return fail(fmt::format("The topology references more than {} topics.", max_topics));
    if (topology_.subtopologies.size() > max_subtopologies)
      return fail(fmt::format("The topology has more than {} subtopologies.", max_subtopologies));
    for (const Subtopology& subtopology : topology_.subtopologies)
      if (subtopology.subtopology_id.size() > max_subtopology_id_bytes)
        return fail(fmt::format("A subtopology id exceeds {} bytes.", max_subtopology_id_bytes));
    if (find_missing_sources(configured)) return configured;
    MOLDAU_CHECK(resolve_repartition_counts());
    const int32_t common_count = common_partition_count();
    for (const Subtopology& subtopology : topology_.subtopologies)
      for (const auto& group : subtopology.copartition_groups) {
        MOLDAU_TRY(configured.configuration_error, enforce_copartitioning(subtopology, group, common_count));
        if (configured.configuration_error) return configured;
      }
    int64_t tasks = 0;
    for (const Subtopology& subtopology : topology_.subtopologies) {
      ConfiguredSubtopology configured_subtopology{.is_stateful = !subtopology.state_changelog_topics.empty(),
                                                   .sources = sources_of(subtopology)};
      for (const std::string& topic : configured_subtopology.sources)
        configured_subtopology.task_count = std::max(configured_subtopology.task_count, partitions_of(topic));
      if (configured_subtopology.task_count == 0)
        return fail("No source topics found for subtopology " + subtopology.subtopology_id);
      tasks += configured_subtopology.task_count;
      if (tasks > max_tasks) return fail(fmt::format("The topology has more than {} tasks.", max_tasks));
      for (const auto& topic : subtopology.state_changelog_topics)
        partition_counts_[topic.name] = configured_subtopology.task_count;
      if (!configured.subtopologies.emplace(subtopology.subtopology_id, std::move(configured_subtopology)).second)
        return fail(fmt::format("Duplicate subtopology id {}.", subtopology.subtopology_id));
    }
    find_missing_topics(configured);
    return configured;
  }

 private:
  // The actual partition count if the topic exists, otherwise the computed count, or 0 if there is none yet.
  [[nodiscard]] int32_t partitions_of(const std::string& name) const {
    if (const metadata::Topic* topic = image_.find_topic(name)) return static_cast<int32_t>(topic->partitions.size());
    const auto it = partition_counts_.find(name);
    return it == partition_counts_.end() ? 0 : it->second;
  }

  bool find_missing_sources(ConfiguredTopology& configured) const {
    std::set<std::string> missing;
    for (const Subtopology& subtopology : topology_.subtopologies)
      for (const std::string& topic : subtopology.source_topics)
        if (image_.find_topic(topic) == nullptr) missing.insert(topic);
    if (missing.empty()) return false;
    configured.configuration_error = TopicConfigurationError{
        StreamsStatus::missing_source_topics, fmt::format("Source topics {} are missing.", summarize_topics(missing))};
    return true;
  }

  result<void, std::string> resolve_repartition_counts() {
    for (const Subtopology& subtopology : topology_.subtopologies)
      for (const auto& topic : subtopology.repartition_source_topics)
        if (topic.partitions != 0) {
          partition_counts_[topic.name] = topic.partitions;
          fixed_count_topics_.insert(topic.name);
        }
    // Sink partition counts depend on source topics, which may be sinks of other subtopologies. Iterate to a fixed
    // point.
    const std::vector<Subtopology>& subtopologies = topology_.subtopologies;
    std::vector<int32_t> source_counts(subtopologies.size());  // max known source partition count per subtopology
    std::multimap<std::string_view, size_t> readers;
    for (size_t i = 0; i < subtopologies.size(); ++i) {
      source_counts[i] = max_source_partitions(subtopologies[i]);
      for (const auto& topic : subtopologies[i].repartition_source_topics) readers.emplace(topic.name, i);
    }
    std::vector<size_t> unresolved(subtopologies.size());
    std::iota(unresolved.begin(), unresolved.end(), size_t{0});
    const auto resolve_sinks = [&](size_t i) {
      const int32_t partitions = source_counts[i];
      if (partitions <= 0) return false;
      for (const std::string& sink : subtopologies[i].repartition_sink_topics)
        if (partition_counts_.emplace(sink, partitions).second)
          for (auto [reader, end] = readers.equal_range(sink); reader != end; ++reader)
            source_counts[reader->second] = std::max(source_counts[reader->second], partitions);
      return true;
    };
    while (std::erase_if(unresolved, resolve_sinks) > 0) {
    }
    for (const size_t i : unresolved)
      for (const std::string& sink : subtopologies[i].repartition_sink_topics)
        if (!partition_counts_.contains(sink))
          return fail(
              std::string("Failed to compute number of partitions for all repartition topics. There may be loops in "
                          "the topology that cannot be resolved."));
    for (const Subtopology& subtopology : topology_.subtopologies)
      for (const auto& topic : subtopology.repartition_source_topics)
        if (!partition_counts_.contains(topic.name))
          return fail(
              std::string("Failed to compute number of partitions for all repartition topics, because a repartition "
                          "source topic is never used as a sink topic."));
    return {};
  }

  [[nodiscard]] int32_t max_source_partitions(const Subtopology& subtopology) const {
    int32_t max_partitions = 0;
    for (const auto& topic : subtopology.repartition_source_topics)
      if (const auto it = partition_counts_.find(topic.name); it != partition_counts_.end())
        max_partitions = std::max(max_partitions, it->second);
    for (const std::string& topic : subtopology.source_topics)
      max_partitions = std::max(max_partitions, partitions_of(topic));
    return max_partitions;
  }

  // The partition count shared by all repartition topics with an explicit count; 0 if there are none or they differ.
  [[nodiscard]] int32_t common_partition_count() const {
    int32_t common_count = 0;
    for (const Subtopology& subtopology : topology_.subtopologies)
      for (const auto& topic : subtopology.repartition_source_topics) {
        if (topic.partitions == 0) continue;
        if (common_count != 0 && topic.partitions != common_count) return 0;
        common_count = topic.partitions;
      }
    return common_count;
  }

  // Copartitioned topics must have the same partition count, so that a join sees equal keys in the same task. In order
  // of precedence, the partition count comes from the external source topics, from a repartition topic with an explicit
  // count, or from the largest repartition topic. An explicit count outside this copartition group (`common_count`)
  // also applies, because Kafka uses that count and would later reject topics created with any other.
  result<std::optional<TopicConfigurationError>, std::string> enforce_copartitioning(
      const Subtopology& subtopology, const Topology::CopartitionGroup& group, int32_t common_count) {
    const auto mismatch = [](std::string detail) {
      return TopicConfigurationError{StreamsStatus::incorrectly_partitioned_topics, std::move(detail)};
    };
    PartitionCounts external;
    PartitionCounts repartition;
    PartitionCounts fixed;
    for (const int16_t index : group.source_topics) {
      if (index < 0 || std::cmp_greater_equal(index, subtopology.source_topics.size()))
        return fail(no_such_topic(subtopology));
      const std::string& topic = subtopology.source_topics[static_cast<size_t>(index)];
      external[topic] = partitions_of(topic);
    }
    for (const int16_t index : group.repartition_source_topics) {
      if (index < 0 || std::cmp_greater_equal(index, subtopology.repartition_source_topics.size()))
        return fail(no_such_topic(subtopology));
      const std::string& topic = subtopology.repartition_source_topics[static_cast<size_t>(index)].name;
      repartition[topic] = partitions_of(topic);
      if (fixed_count_topics_.contains(topic)) fixed[topic] = partitions_of(topic);
    }
    int32_t partitions = common_count;
    const PartitionCounts& reference = external.empty() ? fixed : external;
    if (!reference.empty()) {
      partitions = reference.begin()->second;
      if (std::ranges::any_of(reference, [&](const auto& topic) { return topic.second != partitions; }))
        return mismatch(fmt::format("Following topics do not have the same number of partitions: [{}]",
                                    format_partition_counts(reference)));
    } else if (partitions == 0) {
      for (const auto& [topic, count] : repartition) partitions = std::max(partitions, count);
    }
    for (const auto& [topic, count] : repartition) {
      partition_counts_[topic] = partitions;
      if (fixed_count_topics_.contains(topic) && count != partitions)
        return mismatch(
            fmt::format("Number of partitions [{}] of repartition topic [{}] doesn't match number of partitions "
                        "[{}] of the source topic.",
                        count, topic, partitions));
    }
    return std::nullopt;
  }

  static std::string no_such_topic(const Subtopology& subtopology) {
    return fmt::format("A copartition group of subtopology {} references a topic that the subtopology does not read.",
                       subtopology.subtopology_id);
  }

  void find_missing_topics(ConfiguredTopology& configured) const {
    std::vector<std::string> missing;
    const auto check_topic = [&](const Topology::TopicInfo& info) {
      const int32_t expected_partitions = info.partitions != 0 ? info.partitions : partition_counts_.at(info.name);
      if (!configured.internal_topics.emplace(info.name, expected_partitions).second) return;
      if (const metadata::Topic* topic = image_.find_topic(info.name)) {
        if (std::cmp_equal(topic->partitions.size(), expected_partitions) || configured.configuration_error) return;
        configured.configuration_error = TopicConfigurationError{
            StreamsStatus::incorrectly_partitioned_topics,
            fmt::format("Existing topic {} has different number of partitions: expected {}, found {}", info.name,
                        expected_partitions, topic->partitions.size())};
        return;
      }
      auto& topic = configured.missing_topics.emplace_back();
      topic.name = info.name;
      topic.num_partitions = expected_partitions;
      topic.replication_factor = info.replication_factor == 0 ? int16_t{-1} : info.replication_factor;
      for (const auto& config : info.topic_configs) {
        auto& entry = topic.configs.emplace_back();
        entry.name = config.key;
        entry.value = config.value;
      }
      missing.push_back(info.name);
    };
    for (const Subtopology& subtopology : topology_.subtopologies) {
      for (const auto& info : subtopology.repartition_source_topics) check_topic(info);
      for (const auto& info : subtopology.state_changelog_topics) check_topic(info);
    }
    if (configured.configuration_error) {
      configured.subtopologies.clear();
      configured.missing_topics.clear();
    } else if (!missing.empty()) {
      configured.configuration_error =
          TopicConfigurationError{StreamsStatus::missing_internal_topics,
                                  fmt::format("Internal topics are missing: {}", summarize_topics(missing))};
    }
  }

  const Topology& topology_;
  const metadata::MetadataImage& image_;
  PartitionCounts partition_counts_;          // computed partition counts of internal topics
  std::set<std::string> fixed_count_topics_;  // internal topics with an explicit partition count
};

Topology::TopicInfo to_stored_topic(const protocol::StreamsGroupHeartbeatRequest::TopicInfo& source) {
  Topology::TopicInfo topic;
  topic.name = source.name;
  topic.partitions = source.partitions;
  topic.replication_factor = source.replication_factor;
  for (const auto& config : source.topic_configs) {
    auto& entry = topic.topic_configs.emplace_back();
    entry.key = config.key;
    entry.value = config.value;
  }
  return topic;
}

}  // namespace

result<ConfiguredTopology, std::string> configure_topology(const Topology& topology,
                                                           const metadata::MetadataImage& image) {
  return TopologyConfigurer(topology, image).configure();
}

Topology to_stored_topology(const protocol::StreamsGroupHeartbeatRequest::Topology& source) {
  Topology topology;
  topology.epoch = source.epoch;
  for (const auto& subtopology : source.subtopologies) {
    Subtopology& stored = topology.subtopologies.emplace_back();
    stored.subtopology_id = subtopology.subtopology_id;
    stored.source_topics = subtopology.source_topics;
    stored.source_topic_regex = subtopology.source_topic_regex;
    stored.repartition_sink_topics = subtopology.repartition_sink_topics;
    for (const auto& topic : subtopology.state_changelog_topics)
      stored.state_changelog_topics.push_back(to_stored_topic(topic));
    for (const auto& topic : subtopology.repartition_source_topics)
      stored.repartition_source_topics.push_back(to_stored_topic(topic));
    for (const auto& group : subtopology.copartition_groups) {
      auto& stored_group = stored.copartition_groups.emplace_back();
      stored_group.source_topics = group.source_topics;
      stored_group.source_topic_regex = group.source_topic_regex;
      stored_group.repartition_source_topics = group.repartition_source_topics;
    }
  }
  return topology;
}

bool is_same_topology(const Topology& a, const Topology& b) {
  const auto sorted = [](const Topology& topology) {
    std::vector<const Subtopology*> subtopologies;
    for (const Subtopology& subtopology : topology.subtopologies) subtopologies.push_back(&subtopology);
    std::ranges::sort(subtopologies, {}, &Subtopology::subtopology_id);
    return subtopologies;
  };
  return a.epoch == b.epoch &&
         std::ranges::equal(sorted(a), sorted(b), [](const auto* lhs, const auto* rhs) { return *lhs == *rhs; });
}

std::set<std::string> topics_of(const Topology& topology) {
  std::set<std::string> topics;
  for (const Subtopology& subtopology : topology.subtopologies) {
    topics.insert(subtopology.source_topics.begin(), subtopology.source_topics.end());
    for (const auto& topic : subtopology.repartition_source_topics) topics.insert(topic.name);
    for (const auto& topic : subtopology.state_changelog_topics) topics.insert(topic.name);
  }
  return topics;
}

}  // namespace moldau::groups
