#include "groups/streams_topology.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <set>

#include "base/mutant.h"

namespace moldau::groups {
namespace {

using Subtopology = Topology::Subtopology;
using Counts = std::map<std::string, int32_t>;  // partition count by topic
using Problem = TopologyPlan::Problem;

template <class Names>
std::string first_three(const Names& names) {
  constexpr size_t shown = 3;
  std::vector<std::string> first;
  for (const auto& name : names) {
    if (first.size() == shown) break;
    first.push_back(name);
  }
  const std::string more =
      names.size() > shown ? fmt::format(" and {} additional topics", names.size() - shown) : std::string();
  return fmt::format("{}{}", fmt::join(first, ", "), more);
}

std::string listed(const Counts& counts) {
  std::vector<std::string> all;
  for (const auto& [topic, partitions] : counts) all.push_back(fmt::format("{}={}", topic, partitions));
  return fmt::format("{{{}}}", fmt::join(all, ", "));
}

std::vector<std::string> sources_of(const Subtopology& subtopology) {
  std::vector<std::string> sources = subtopology.source_topics;
  for (const auto& topic : subtopology.repartition_source_topics) sources.push_back(topic.name);
  return sources;
}

// Planning iterates over all topics several times within one coordinator turn.
constexpr size_t max_topics = 10'000;
constexpr size_t max_subtopologies = 2'000;
// The assignor visits every task, and a subtopology of only a few bytes yields one task per source partition.
constexpr int64_t max_tasks = 50'000;
// Every task stores a copy of the id. Kafka Streams uses short numeric ids.
constexpr size_t max_subtopology_id_bytes = 64;

class Planner {
 public:
  Planner(const Topology& topology, const metadata::MetadataImage& image) : topology_(topology), image_(image) {}

  result<TopologyPlan, std::string> plan() {
    TopologyPlan plan;
    if (topics_of(topology_).size() > max_topics)
      return fail(fmt::format("The topology references more than {} topics.", max_topics));
    if (topology_.subtopologies.size() > max_subtopologies)
      return fail(fmt::format("The topology has more than {} subtopologies.", max_subtopologies));
    for (const Subtopology& one : topology_.subtopologies)
      if (one.subtopology_id.size() > max_subtopology_id_bytes)
        return fail(fmt::format("A subtopology id exceeds {} bytes.", max_subtopology_id_bytes));
    if (find_missing_sources(plan)) return plan;
    MOLDAU_CHECK(count_repartition_topics());
    const int32_t common = common_number();
    for (const Subtopology& one : topology_.subtopologies)
      for (const auto& group : one.copartition_groups) {
        MOLDAU_TRY(plan.problem, make_equal(one, group, common));
        if (plan.problem) return plan;
      }
    int64_t tasks = 0;
    for (const Subtopology& one : topology_.subtopologies) {
      SubtopologyPlan planned{.is_stateful = !one.state_changelog_topics.empty(), .sources = sources_of(one)};
      for (const std::string& topic : planned.sources) planned.tasks = std::max(planned.tasks, partitions_of(topic));
      if (planned.tasks == 0) return fail("No source topics found for subtopology " + one.subtopology_id);
      tasks += planned.tasks;
      if (tasks > max_tasks && !MOLDAU_MUTANT("streams-tasks-unbounded"))
        return fail(fmt::format("The topology has more than {} tasks.", max_tasks));
      for (const auto& topic : one.state_changelog_topics) decided_[topic.name] = planned.tasks;
      if (!plan.subtopologies.emplace(one.subtopology_id, std::move(planned)).second)
        return fail(fmt::format("Duplicate subtopology id {}.", one.subtopology_id));
    }
    find_missing_topics(plan);
    return plan;
  }

 private:
  // The actual partition count if the topic exists, otherwise the computed count, or 0 if there is none yet.
  [[nodiscard]] int32_t partitions_of(const std::string& name) const {
    if (const metadata::Topic* topic = image_.find_topic(name)) return static_cast<int32_t>(topic->partitions.size());
    const auto decided = decided_.find(name);
    return decided == decided_.end() ? 0 : decided->second;
  }

  bool find_missing_sources(TopologyPlan& plan) const {
    std::set<std::string> missing;
    for (const Subtopology& one : topology_.subtopologies)
      for (const std::string& topic : one.source_topics)
        if (image_.find_topic(topic) == nullptr) missing.insert(topic);
    if (missing.empty()) return false;
    plan.problem = Problem{StreamsStatus::missing_source_topics,
                           fmt::format("Source topics {} are missing.", first_three(missing))};
    return true;
  }

  result<void, std::string> count_repartition_topics() {
    for (const Subtopology& one : topology_.subtopologies)
      for (const auto& topic : one.repartition_source_topics)
        if (topic.partitions != 0) {
          decided_[topic.name] = topic.partitions;
          fixed_.insert(topic.name);
        }
    // Sink partition counts depend on source topics, which may be sinks of other subtopologies. Iterate to a fixed
    // point.
    const std::vector<Subtopology>& all = topology_.subtopologies;
    std::vector<int32_t> read(all.size());  // max known source partition count per subtopology
    std::multimap<std::string_view, size_t> readers;
    for (size_t i = 0; i < all.size(); ++i) {
      read[i] = max_source_partitions(all[i]);
      for (const auto& topic : all[i].repartition_source_topics) readers.emplace(topic.name, i);
    }
    std::vector<size_t> undecided(all.size());
    std::iota(undecided.begin(), undecided.end(), size_t{0});
    const auto decide_sinks = [&](size_t i) {
      const int32_t partitions = read[i];
      if (partitions <= 0) return false;
      for (const std::string& sink : all[i].repartition_sink_topics)
        if (decided_.emplace(sink, partitions).second)
          for (auto [reader, end] = readers.equal_range(sink); reader != end; ++reader)
            read[reader->second] = std::max(read[reader->second], partitions);
      return true;
    };
    while (std::erase_if(undecided, decide_sinks) > 0) {
    }
    for (const size_t i : undecided)
      for (const std::string& sink : all[i].repartition_sink_topics)
        if (!decided_.contains(sink))
          return fail(
              std::string("Failed to compute number of partitions for all repartition topics. There may be loops in "
                          "the topology that cannot be resolved."));
    for (const Subtopology& one : topology_.subtopologies)
      for (const auto& topic : one.repartition_source_topics)
        if (!decided_.contains(topic.name))
          return fail(
              std::string("Failed to compute number of partitions for all repartition topics, because a repartition "
                          "source topic is never used as a sink topic."));
    return {};
  }

  [[nodiscard]] int32_t max_source_partitions(const Subtopology& one) const {
    int32_t most = 0;
    for (const auto& topic : one.repartition_source_topics)
      if (const auto at = decided_.find(topic.name); at != decided_.end()) most = std::max(most, at->second);
    for (const std::string& topic : one.source_topics) most = std::max(most, partitions_of(topic));
    return most;
  }

  // The partition count shared by all repartition topics with an explicit count; 0 if there are none or they differ.
  [[nodiscard]] int32_t common_number() const {
    int32_t common = 0;
    for (const Subtopology& one : topology_.subtopologies)
      for (const auto& topic : one.repartition_source_topics) {
        if (topic.partitions == 0) continue;
        if (common != 0 && topic.partitions != common) return 0;
        common = topic.partitions;
      }
    return common;
  }

  // Copartitioned topics must have the same partition count, so that a join sees equal keys in the same task. The count
  // comes from the external source topics, else from an explicit count, else from the largest repartition topic. An
  // explicit count outside this copartition group (`common`) also applies, because Kafka uses it and would later reject
  // any other count.
  result<std::optional<Problem>, std::string> make_equal(const Subtopology& one,
                                                         const Topology::CopartitionGroup& group, int32_t common) {
    const auto wrong = [](std::string detail) {
      return Problem{StreamsStatus::incorrectly_partitioned_topics, std::move(detail)};
    };
    Counts external;
    Counts repartition;
    Counts fixed;
    for (const int16_t index : group.source_topics) {
      if (index < 0 || std::cmp_greater_equal(index, one.source_topics.size())) return fail(no_such_topic(one));
      const std::string& topic = one.source_topics[static_cast<size_t>(index)];
      external[topic] = partitions_of(topic);
    }
    for (const int16_t index : group.repartition_source_topics) {
      if (index < 0 || std::cmp_greater_equal(index, one.repartition_source_topics.size()))
        return fail(no_such_topic(one));
      const std::string& topic = one.repartition_source_topics[static_cast<size_t>(index)].name;
      repartition[topic] = partitions_of(topic);
      if (fixed_.contains(topic)) fixed[topic] = partitions_of(topic);
    }
    int32_t partitions = common;
    const Counts& leading = external.empty() ? fixed : external;
    if (!leading.empty()) {
      partitions = leading.begin()->second;
      if (std::ranges::any_of(leading, [&](const auto& topic) { return topic.second != partitions; }))
        return wrong(fmt::format("Following topics do not have the same number of partitions: [{}]", listed(leading)));
    } else if (partitions == 0) {
      for (const auto& [topic, count] : repartition) partitions = std::max(partitions, count);
    }
    for (const auto& [topic, count] : repartition) {
      decided_[topic] = partitions;
      if (fixed_.contains(topic) && count != partitions)
        return wrong(
            fmt::format("Number of partitions [{}] of repartition topic [{}] doesn't match number of partitions "
                        "[{}] of the source topic.",
                        count, topic, partitions));
    }
    return std::nullopt;
  }

  static std::string no_such_topic(const Subtopology& one) {
    return fmt::format("A copartition group of subtopology {} references a topic that the subtopology does not read.",
                       one.subtopology_id);
  }

  void find_missing_topics(TopologyPlan& plan) const {
    std::vector<std::string> missing;
    const auto look_at = [&](const Topology::TopicInfo& info) {
      const int32_t wanted = info.partitions != 0 ? info.partitions : decided_.at(info.name);
      if (!plan.internal_topics.emplace(info.name, wanted).second) return;
      if (const metadata::Topic* topic = image_.find_topic(info.name)) {
        if (std::cmp_equal(topic->partitions.size(), wanted) || plan.problem) return;
        plan.problem =
            Problem{StreamsStatus::incorrectly_partitioned_topics,
                    fmt::format("Existing topic {} has different number of partitions: expected {}, found {}",
                                info.name, wanted, topic->partitions.size())};
        return;
      }
      auto& topic = plan.missing_topics.emplace_back();
      topic.name = info.name;
      topic.num_partitions = wanted;
      topic.replication_factor = info.replication_factor == 0 ? int16_t{-1} : info.replication_factor;
      for (const auto& config : info.topic_configs) {
        auto& entry = topic.configs.emplace_back();
        entry.name = config.key;
        entry.value = config.value;
      }
      missing.push_back(info.name);
    };
    for (const Subtopology& one : topology_.subtopologies) {
      for (const auto& info : one.repartition_source_topics) look_at(info);
      for (const auto& info : one.state_changelog_topics) look_at(info);
    }
    if (plan.problem) {
      plan.subtopologies.clear();
      plan.missing_topics.clear();
    } else if (!missing.empty()) {
      plan.problem = Problem{StreamsStatus::missing_internal_topics,
                             fmt::format("Internal topics are missing: {}", first_three(missing))};
    }
  }

  const Topology& topology_;
  const metadata::MetadataImage& image_;
  Counts decided_;               // computed partition counts of internal topics
  std::set<std::string> fixed_;  // internal topics with an explicit partition count
};

Topology::TopicInfo stored_topic(const protocol::StreamsGroupHeartbeatRequest::TopicInfo& sent) {
  Topology::TopicInfo topic;
  topic.name = sent.name;
  topic.partitions = sent.partitions;
  topic.replication_factor = sent.replication_factor;
  for (const auto& config : sent.topic_configs) {
    auto& entry = topic.topic_configs.emplace_back();
    entry.key = config.key;
    entry.value = config.value;
  }
  return topic;
}

}  // namespace

result<TopologyPlan, std::string> plan_topology(const Topology& topology, const metadata::MetadataImage& image) {
  return Planner(topology, image).plan();
}

Topology stored_topology(const protocol::StreamsGroupHeartbeatRequest::Topology& sent) {
  Topology topology;
  topology.epoch = sent.epoch;
  for (const auto& one : sent.subtopologies) {
    Subtopology& stored = topology.subtopologies.emplace_back();
    stored.subtopology_id = one.subtopology_id;
    stored.source_topics = one.source_topics;
    stored.source_topic_regex = one.source_topic_regex;
    stored.repartition_sink_topics = one.repartition_sink_topics;
    for (const auto& topic : one.state_changelog_topics) stored.state_changelog_topics.push_back(stored_topic(topic));
    for (const auto& topic : one.repartition_source_topics)
      stored.repartition_source_topics.push_back(stored_topic(topic));
    for (const auto& group : one.copartition_groups) {
      auto& kept = stored.copartition_groups.emplace_back();
      kept.source_topics = group.source_topics;
      kept.source_topic_regex = group.source_topic_regex;
      kept.repartition_source_topics = group.repartition_source_topics;
    }
  }
  return topology;
}

bool is_same(const Topology& a, const Topology& b) {
  const auto in_order = [](const Topology& topology) {
    std::vector<const Subtopology*> all;
    for (const Subtopology& one : topology.subtopologies) all.push_back(&one);
    std::ranges::sort(all, {}, &Subtopology::subtopology_id);
    return all;
  };
  return a.epoch == b.epoch &&
         std::ranges::equal(in_order(a), in_order(b), [](const auto* lhs, const auto* rhs) { return *lhs == *rhs; });
}

std::set<std::string> topics_of(const Topology& topology) {
  std::set<std::string> topics;
  for (const Subtopology& one : topology.subtopologies) {
    topics.insert(one.source_topics.begin(), one.source_topics.end());
    for (const auto& topic : one.repartition_source_topics) topics.insert(topic.name);
    for (const auto& topic : one.state_changelog_topics) topics.insert(topic.name);
  }
  return topics;
}

}  // namespace moldau::groups
