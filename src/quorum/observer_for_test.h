// Test helper: an observer that fetches a controller's metadata log and stores the records.
#pragma once

#include "metadata/loader.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/fetch_snapshot_request.h"
#include "protocol/messages/fetch_snapshot_response.h"
#include "quorum/raft/metadata_batch.h"
#include "quorum/raft/snapshot_file.h"
#include "server/node_for_test.h"

namespace moldau::quorum {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::FetchSnapshotRequest;
using protocol::FetchSnapshotResponse;
using runtime::task;
using server::TestBroker;

// Connects to the node's controller listener.
inline TestBroker connect_to_controller(TestBroker& node) {
  TestBroker connection(node.broker());
  connection.client().listener_name = "CONTROLLER";
  connection.client().role = broker::ListenerRole::controller;
  return connection;
}

class Observer {
 public:
  Observer(TestBroker& node, int32_t id) : connection_(connect_to_controller(node)), id_(id) {}

  // Builds the next fetch request.
  [[nodiscard]] FetchRequest request(int32_t max_wait_ms = 0) const {
    FetchRequest request;
    request.replica_state.replica_id = id_;
    request.max_wait_ms = max_wait_ms;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = metadata_topic_id;
    auto& partition = topic.partitions.emplace_back();
    partition.current_leader_epoch = leader_epoch.value();
    partition.fetch_offset = end.value();
    partition.last_fetched_epoch = last_epoch.value();
    partition.replica_directory_id = {id_, 1};
    partition.high_watermark = high_watermark.value();
    return request;
  }
  [[nodiscard]] task<FetchResponse> send(FetchRequest request, int16_t version = 18) {
    return connection_.send<FetchResponse>(std::move(request), version);
  }

  // Fetches once, and applies the leader epoch, records and high watermark from the response.
  [[nodiscard]] task<FetchResponse::PartitionData> fetch(int32_t max_wait_ms = 0) {
    const FetchResponse response = co_await send(request(max_wait_ms));
    FetchResponse::PartitionData partition = response.responses.at(0).partitions.at(0);
    leader_epoch = LeaderEpoch(partition.current_leader.leader_epoch);
    if (partition.error_code != ErrorCode::none) co_return partition;
    high_watermark = Offset(partition.high_watermark);
    apply(partition.records.bytes);
    co_return partition;
  }
  [[nodiscard]] task<void> fetch_to_end() {
    Offset before{-1};
    while (end != before) {
      before = end;
      (void)co_await fetch();
      if (before == Offset(0) && end == before) (void)co_await fetch();  // the first fetch only discovers the epoch
    }
  }

  [[nodiscard]] const metadata::MetadataImage& image() const { return *loader_.image(); }
  void load_snapshot(raft::SnapshotId id, const raft::Snapshot& snapshot) {
    metadata::MetadataRecords records;
    for (const Bytes& value : snapshot.records) records.push_back(*metadata::decode_record(value));
    loader_ = metadata::MetadataLoader(*metadata::image_of(records, id.end_offset - 1, id.epoch, 0));
    loader_.set_kraft_version(snapshot.kraft_version);
    end = id.end_offset;
    last_epoch = id.epoch;
  }

  LeaderEpoch leader_epoch{0};
  Offset end{0};
  LeaderEpoch last_epoch{0};
  Offset high_watermark{-1};
  Bytes log;  // all fetched batches

 private:
  void apply(ByteView records) {
    const auto read = raft::read_batches(records);
    EXPECT_TRUE(read.has_value()) << read.error();
    log.insert(log.end(), records.begin(), records.begin() + static_cast<ptrdiff_t>(read->valid_bytes));
    for (const raft::MetadataBatch& batch : read->batches) {
      EXPECT_EQ(batch.base_offset, end);
      end = batch.next_offset();
      last_epoch = batch.epoch;
      for (const raft::ControlRecord& record : batch.control)
        if (const auto* version = std::get_if<protocol::KRaftVersionRecord>(&record))
          loader_.set_kraft_version(version->kraft_version);
      if (batch.is_control) continue;
      metadata::MetadataRecords decoded;
      for (const Bytes& value : batch.data) decoded.push_back(*metadata::decode_record(value));
      EXPECT_TRUE(loader_.load(decoded, batch.base_offset, batch.epoch, batch.timestamp_ms));
    }
  }

  TestBroker connection_;
  int32_t id_;
  metadata::MetadataLoader loader_;
};

}  // namespace moldau::quorum
