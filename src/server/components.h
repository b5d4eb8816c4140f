// Components: owns the components of a node, and starts, notifies, queries and stops them. A component is named once,
// where it is added.
//
// They start in the order in which they were added, which puts each after those that it uses. Within a stage, they stop
// and are notified in the opposite order. Add all of them before the node starts.
#pragma once

#include <memory>
#include <ranges>

#include "replicas/component.h"
#include "replicas/replicas.h"

namespace moldau::server {

// When a component stops.
enum class Stage : uint8_t {
  background,   // first, while the broker still leads its partitions
  replication,  // once it has handed them over; the next stage may be waiting for these
  serving,      // with the listeners closed; these complete the requests that the sessions wait for
  last,         // after the sessions
};

class Components {
 public:
  ~Components() {
    while (!all_.empty()) all_.pop_back();
  }

  template <class Component, class... Arguments>
  Component& add(Stage stage, Arguments&&... arguments) {
    return static_cast<Component&>(
        *all_.emplace_back(stage, std::make_unique<Component>(std::forward<Arguments>(arguments)...)).second);
  }

  // Fetchers hear of a change before the components that use a new leader's log, and coordinators before those that
  // work on the log's files.
  void subscribe_to(replicas::Replicas& replicas) const {
    for (const Stage stage : {Stage::replication, Stage::serving, Stage::background, Stage::last})
      for (const auto& [own_stage, component] : std::views::reverse(all_))
        if (own_stage == stage) replicas.subscribe(*component);
  }
  [[nodiscard]] runtime::task<void> start() const {
    for (const auto& entry : all_) co_await entry.second->start();
  }
  [[nodiscard]] runtime::task<void> stop(Stage stage) const {
    for (const auto& entry : std::views::reverse(all_))
      if (entry.first == stage) co_await entry.second->stop();
  }
  [[nodiscard]] runtime::task<void> collect_metrics(std::vector<MetricFamily>& families) const {
    for (const auto& entry : all_) {
      std::vector<MetricFamily> own = co_await entry.second->collect_metrics();
      std::ranges::move(own, std::back_inserter(families));
    }
  }
  // Thread-safe.
  void collect_problems(const metadata::MetadataImage* image, std::vector<std::string>& problems) const {
    for (const auto& entry : all_) std::ranges::copy(entry.second->problems(image), std::back_inserter(problems));
  }

 private:
  std::vector<std::pair<Stage, std::unique_ptr<replicas::Component>>> all_;
};

}  // namespace moldau::server
