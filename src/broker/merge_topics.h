// Merges two lists of per-topic results, such as locally rejected partitions and a coordinator's results, so that the
// response is grouped by topic as in Kafka.
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <vector>

namespace moldau::broker {

// Appends the partitions of each topic in `more` to the entry of `topics` with the same key, or adds a new entry.
template <class Topic, class KeyOf>
void merge_topics(std::vector<Topic>& topics, std::vector<Topic> more, KeyOf key_of) {
  if (more.empty()) return;
  std::map<decltype(key_of(more.front())), size_t> positions;
  for (size_t i = 0; i < topics.size(); ++i) positions.emplace(key_of(topics[i]), i);
  for (Topic& topic : more) {
    const auto [position, is_new] = positions.emplace(key_of(topic), topics.size());
    if (is_new)
      topics.push_back(std::move(topic));
    else
      std::ranges::move(topic.partitions, std::back_inserter(topics[position->second].partitions));
  }
}

}  // namespace moldau::broker
