// Test support: a controller with its log, and helpers for requests from brokers and clients.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "controller/controller.h"
#include "controller/local_node.h"
#include "metadata/snapshot_records.h"

namespace moldau::controller::test {

using metadata::MetadataImage;
using metadata::MetadataRecords;

inline Uuid id_of(int64_t number) { return {number * 7919, number + 1000}; }

// A controller with its metadata log. Records are appended and replayed immediately. With the default `controller_id`,
// the controller and broker 1 form a combined node.
class World {
 public:
  explicit World(int32_t brokers = 1, int32_t controller_id = 1) : controller_id_(controller_id) {
    ControllerOptions options = make_options();
    controller_.emplace(options, std::make_shared<const MetadataImage>());
    controller_->set_kraft_version(1);
    append(controller_->activate(bootstrap_records(), now_ms));
    for (int32_t id = 1; id <= brokers; ++id) {
      register_broker(id);
      unfence(id);
    }
  }

  ControllerOptions make_options() {
    ControllerOptions options;
    options.node_id = controller_id_;
    options.cluster_id = "c";
    options.config.static_config = &static_config_;
    options.random_uuid = [this] { return id_of(++uuid_counter_); };
    options.random = [this] { return random_(); };
    return options;
  }

  template <class Request>
  auto send(const Request& request, int16_t version = 100) {
    auto outcome = controller_->handle(request, {version, now_ms, end()});
    append(outcome.records);
    return outcome;
  }
  void append(const MetadataRecords& records) {
    if (records.empty()) return;
    const auto published = controller_->replay(records, end(), LeaderEpoch(1), 0);
    ASSERT_TRUE(published) << published.error();
    log.insert(log.end(), records.begin(), records.end());
  }
  // Starts a new controller on the same log.
  void restart() {
    controller_.emplace(make_options(), std::make_shared<const MetadataImage>());
    controller_->set_kraft_version(1);
    const auto published = controller_->replay(log, Offset(0), LeaderEpoch(1), 0);
    ASSERT_TRUE(published) << published.error();
    append(controller_->activate(bootstrap_records(), now_ms));
  }

  int64_t register_broker(int32_t id, int64_t previous_epoch = -1, std::vector<Uuid> log_dirs = {}) {
    LocalNode node;
    node.node_id = id;
    node.cluster_id = "c";
    node.incarnation_id = id_of(++uuid_counter_);
    node.endpoints = {{"PLAINTEXT", "h", 9092, 0}};
    node.log_dirs = log_dirs.empty() ? std::vector{id_of(-id)} : std::move(log_dirs);
    const auto outcome = send(broker_registration(node, previous_epoch));
    EXPECT_EQ(outcome.response.error_code, protocol::ErrorCode::none);
    return outcome.response.broker_epoch;
  }
  protocol::BrokerHeartbeatResponse heartbeat(int32_t id, bool want_fence, bool want_shut_down = false) {
    protocol::BrokerHeartbeatRequest request;
    request.broker_id = id;
    request.broker_epoch = image().find_broker(id)->epoch;
    request.current_metadata_offset = end().value() - 1;
    request.want_fence = want_fence;
    request.want_shut_down = want_shut_down;
    request.cordoned_log_dirs = std::vector<Uuid>{};
    return send(request).response;
  }
  void unfence(int32_t id) { EXPECT_FALSE(heartbeat(id, false).is_fenced); }
  // Sends a caught-up heartbeat from every active broker.
  void heartbeat_all() {
    const metadata::MetadataImagePtr current = controller_->image();
    for (const auto& [id, broker] : current->brokers)
      if (current->is_active(id)) heartbeat(id, false);
  }
  // Performs a controlled shutdown.
  void shut_down(int32_t id) {
    int heartbeats = 1;
    while (!heartbeat(id, false, true).should_shut_down && heartbeats < 5) {
      ++heartbeats;
      heartbeat_all();
    }
    EXPECT_LE(heartbeats, 2);
  }
  // Advances time and returns the brokers fenced during that period.
  std::vector<int32_t> advance_ms(int64_t duration_ms) {
    std::vector<int32_t> fenced;
    for (const int64_t end_ms = now_ms + duration_ms; now_ms < end_ms;) {
      now_ms = std::min(now_ms + 1000, end_ms);
      while (true) {
        const auto outcome = controller_->fence_one_expired_broker(now_ms);
        append(outcome.records);
        if (!outcome.response) break;
        fenced.push_back(*outcome.response);
      }
    }
    return fenced;
  }

  protocol::CreateTopicsResponse::CreatableTopicResult create(const std::string& name, int32_t partitions = 1,
                                                              int16_t factor = 1) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({name, partitions, factor, {}, {}, {}});
    return send(request).response.topics.at(0);
  }
  const metadata::Partition& partition(const std::string& topic, size_t index = 0) {
    return image().find_topic(topic)->partitions.at(index);
  }
  const MetadataImage& image() { return *controller_->image(); }
  Controller& controller() { return *controller_; }
  Offset end() { return Offset(static_cast<int64_t>(log.size())); }
  std::vector<std::string_view> record_names_from(size_t first) {
    std::vector<std::string_view> names;
    for (size_t i = first; i < log.size(); ++i) names.push_back(metadata::record_name(log[i]));
    return names;
  }

  MetadataRecords log;
  int64_t now_ms = 1000;

 private:
  int32_t controller_id_;
  std::optional<Controller> controller_;
  metadata::ConfigMap static_config_;
  int64_t uuid_counter_ = 0;
  std::mt19937_64 random_{5};
};

inline std::vector<int32_t> ids(std::initializer_list<int32_t> list) { return list; }

}  // namespace moldau::controller::test
