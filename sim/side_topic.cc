// The side topic of a tiered run, for the events that may lose records (TieringPlan::SideTopic). Its operations are not
// in the history. A reader checks that it gets the records of the topic and of the leader that it asked, without gaps.
#include "client/admin/topics.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "recorded_calls.h"

namespace moldau::sim {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;
using runtime::simulated::Random;
using SideTopic = TieringPlan::SideTopic;

namespace {

// A partition's leader, as of one leader epoch.
struct SideLeader {
  Uuid topic_id;
  int32_t partition = 0;
  int32_t epoch = -1;
  client::BrokerPtr broker;
};

task<std::optional<SideLeader>> pick_side_leader(Cluster& cluster, Random& random) {
  const auto topic = co_await cluster.topic(side_topic_name, false, false);
  if (!topic) co_return std::nullopt;
  const size_t index = random.below((*topic)->partitions.size());
  const client::PartitionMetadata& partition = (*topic)->partitions[index];
  if (partition.leader_id < 0) co_return std::nullopt;
  const auto broker = co_await cluster.broker(partition.leader_id);
  if (!broker) co_return std::nullopt;
  co_return SideLeader{(*topic)->id, static_cast<int32_t>(index), partition.leader_epoch, *broker};
}

// --- writing ---

// Without a response, a broker may keep forwarding the request to the controller, and change the final state.
template <class Result>
task<bool> change_side_topic(Workload& workload, task<Result> request) {
  constexpr int64_t forwarding_timeout_us = 31'000'000;
  const int64_t before_us =
      std::exchange(workload.side_topic_settled_us, workload.world.now_us() + forwarding_timeout_us);
  const Result outcome = co_await std::move(request);
  const bool is_answered =
      outcome || (outcome.error().code != ErrorCode::none && outcome.error().code != ErrorCode::request_timed_out);
  if (is_answered || !workload.is_cluster()) workload.side_topic_settled_us = before_us;
  co_return outcome.has_value();
}

task<bool> create_side_topic(Cluster& cluster, Workload& workload) {
  client::NewTopic topic{.name = side_topic_name,
                         .partitions = 1,
                         .replication_factor = static_cast<int16_t>(workload.replication_factor()),
                         .configs = {{"remote.storage.enable", "true"},
                                     {"remote.log.delete.on.disable", "true"},
                                     {"retention.ms", "-1"},
                                     {"local.retention.ms", "500"},
                                     {"segment.ms", workload.tiering->has_distant_store ? "2000" : "600"},
                                     {"segment.jitter.ms", "300"},
                                     {"index.interval.bytes", "300"},
                                     {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}};
  if (workload.tiering->side_topic == SideTopic::unclean) {
    topic.partitions = 3;
    topic.replication_factor = 2;
    topic.configs.insert(topic.configs.end(),
                         {{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}});
  }
  return change_side_topic(workload, client::create_topic(cluster, std::move(topic)));
}

task<bool> switch_tiering(Cluster& cluster, Workload& workload, bool is_on) {
  return change_side_topic(workload,
                           client::alter_topic_configs(cluster, side_topic_name,
                                                       {{"remote.storage.enable", is_on ? "true" : "false"}}, false));
}

// The key of each record is the topic id.
task<bool> write_side_batch(Cluster& cluster, Random& random) {
  const std::optional<SideLeader> leader = co_await pick_side_leader(cluster, random);
  if (!leader) co_return false;
  protocol::BatchBuilder builder({});
  for (int64_t count = random.between(1, 4); count > 0; --count)
    builder.append(cluster.environment().wall_clock_ms(), as_bytes(leader->topic_id.to_string()),
                   Bytes(random.below(200)));
  const Bytes batch = builder.finish();
  protocol::ProduceRequest request{.acks = 1, .timeout_ms = 1000};
  request.topic_data.push_back({.name = side_topic_name,
                                .topic_id = leader->topic_id,
                                .partition_data = {{.index = leader->partition, .records = protocol::Records(batch)}}});
  const auto response = co_await leader->broker->call<protocol::ProduceResponse>(std::move(request));
  co_return response && response->message.responses.at(0).partition_responses.at(0).error_code == ErrorCode::none;
}

task<void> write_side_session(Cluster& cluster, Workload& workload, Random& random) {
  const auto topic = co_await cluster.topic(side_topic_name, false, false);
  if (!topic && topic.error().code == ErrorCode::unknown_topic_or_partition)
    (void)co_await create_side_topic(cluster, workload);
  while (!workload.producers_stopping) {
    if (!co_await write_side_batch(cluster, random)) co_return;
    co_await runtime::sleep_ms(random.between(0, 100));
    if (workload.tiering->side_topic == SideTopic::recreated && random.chance(0.012))
      (void)co_await change_side_topic(workload, client::delete_topic(cluster, side_topic_name));
    if (workload.tiering->side_topic == SideTopic::switched && random.chance(0.04))
      (void)co_await switch_tiering(cluster, workload, random.chance(0.65));
  }
}

// --- reading ---

class SideReplay {
 public:
  SideReplay(Workload& workload, SideLeader leader) : workload_(workload), leader_(std::move(leader)) {}

  task<void> run() {
    for (int fetches = 0; fetches < 40 && !workload_.draining; ++fetches)
      if (!co_await fetch()) break;
    if (workload_.tiering->side_topic == SideTopic::unclean)
      for (const auto& [epoch, end] : epoch_ends_) co_await check_epoch(epoch, end);
  }

 private:
  void report(const std::string& problem) {
    workload_.violations.push_back(fmt::format("at {} us, {}-{} in leader epoch {}: {}", workload_.world.now_us(),
                                               side_topic_name, leader_.partition, leader_.epoch, problem));
  }

  // Returns whether to continue.
  task<bool> fetch() {
    protocol::FetchRequest request;
    request.replica_id = -1;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.session_epoch = -1;
    request.topics.push_back({.topic = side_topic_name, .topic_id = leader_.topic_id});
    auto& partition = request.topics[0].partitions.emplace_back();
    partition.partition = leader_.partition;
    partition.current_leader_epoch = leader_.epoch;
    partition.fetch_offset = offset_;
    partition.partition_max_bytes = 1 << 20;
    const auto response = co_await leader_.broker->call<protocol::FetchResponse>(std::move(request), 500);
    if (!response || response->message.responses.empty()) co_return false;
    const auto& data = response->message.responses[0].partitions.at(0);
    const bool is_out_of_range = data.error_code == ErrorCode::offset_out_of_range;
    if (workload_.tiering->side_topic != SideTopic::switched && (is_out_of_range || data.log_start_offset > 0))
      report(fmt::format("a fetch at offset {} finds that the log no longer starts at 0", offset_));
    if (data.error_code != ErrorCode::none) co_return false;
    co_return check_batches(data.records.bytes) && offset_ < data.high_watermark;
  }

  bool check_batches(ByteView batches) {
    protocol::BatchCursor cursor(batches);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
      const protocol::RecordBatchHeader header = protocol::read_batch_header((*batch)->bytes);
      const bool is_intact = protocol::is_batch_crc_valid((*batch)->bytes);
      // With min.insync.replicas=1, a corrupt replica may be the only one that can lead, and serves what it has.
      const bool may_have_gap = workload_.tiering->side_topic == SideTopic::unclean;
      if (workload_.has_disk_corruption && (!is_intact || (may_have_gap && header.base_offset > Offset(offset_))))
        return false;
      if (!is_intact || header.base_offset != Offset(offset_) ||
          !as_text((*batch)->bytes).contains(leader_.topic_id.to_string())) {
        report(fmt::format("the batch at offset {} is corrupt, of another topic, or not the one at offset {}",
                           header.base_offset, offset_));
        return false;
      }
      offset_ = epoch_ends_[header.leader_epoch.value()] = header.next_offset().value();
    }
    return true;
  }

  // Records of a truncated history are beyond the leader's end of their epoch.
  task<void> check_epoch(int32_t epoch, int64_t read_end) {
    protocol::OffsetForLeaderEpochRequest request{.replica_id = -1};
    request.topics.push_back(
        {.topic = side_topic_name,
         .partitions = {
             {.partition = leader_.partition, .current_leader_epoch = leader_.epoch, .leader_epoch = epoch}}});
    const auto response = co_await leader_.broker->call<protocol::OffsetForLeaderEpochResponse>(std::move(request));
    if (!response) co_return;
    const auto& end = response->message.topics.at(0).partitions.at(0);
    if (end.error_code == ErrorCode::none && (end.leader_epoch != epoch || end.end_offset < read_end))
      report(fmt::format("records of epoch {} were read up to offset {}, but the leader ends epoch {} at offset {}",
                         epoch, read_end, end.leader_epoch, end.end_offset));
  }

  Workload& workload_;
  SideLeader leader_;
  int64_t offset_ = 0;
  std::map<int32_t, int64_t> epoch_ends_;  // of the records that were read
};

}  // namespace

task<void> write_side_topic(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  for (bool is_done = false; !is_done;) {
    Cluster cluster(environment, cluster_options(workload));
    if (!workload.producers_stopping) {
      co_await write_side_session(cluster, workload, random);
    } else if (workload.world.now_us() >= workload.side_topic_settled_us) {
      // Only a tiered topic is swept for orphaned objects.
      is_done = true;
      if (workload.tiering->side_topic == SideTopic::switched) {
        (void)co_await create_side_topic(cluster, workload);
        is_done = co_await switch_tiering(cluster, workload, true);
      }
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

task<void> replay_side_topic(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  while (!workload.draining) {
    Cluster cluster(environment, cluster_options(workload));
    if (const std::optional<SideLeader> leader = co_await pick_side_leader(cluster, random)) {
      SideReplay reader(workload, *leader);
      co_await reader.run();
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(random.between(100, 1000));
  }
}

}  // namespace moldau::sim
