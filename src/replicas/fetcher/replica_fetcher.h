// ReplicaFetcher: fetches from one other broker for the FetchedPartitions of one or more shards.
//
// It keeps one connection, one fetch session (KIP-227), and one fetch in flight, because a fetch offset acknowledges
// all earlier records to the leader. The shards apply a response in parallel. Kafka: ReplicaFetcherThread.
//
// Owned by ReplicaFetchers or by a mirror, and used on the shard that owns its connection.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/connection.h"
#include "client/wrong_peer_detector.h"
#include "protocol/messages/fetch_request.h"
#include "replicas/fetcher/fetch_endpoint.h"
#include "replicas/fetcher/fetched_partitions.h"

namespace moldau::replicas {

class ReplicaFetcher {
 public:
  ReplicaFetcher(ReplicaShard& shard, std::unique_ptr<FetchEndpoint> endpoint);

  // Schedules partitions.exchange() on `owner`, and fetches for these partitions from then on. `partitions` must stay
  // alive until stop() has returned.
  void request_exchange(runtime::Shard& owner, FetchedPartitions& partitions);
  [[nodiscard]] runtime::task<void> stop();
  // How long the fetcher has been waiting for a response from the leader's current incarnation, excluding local disk
  // I/O.
  [[nodiscard]] int64_t unresponsive_ms() const;

 private:
  struct PendingResponse {
    int64_t since_ms = 0;
    int64_t broker_epoch = -1;  // the leader's broker epoch
  };
  struct ShardEntry {
    runtime::Shard* owner = nullptr;
    FetchedPartitions* partitions = nullptr;
    bool needs_exchange = false;
    FetchExchange exchange;
  };

  runtime::task<void> run();
  runtime::task<void> exchange();
  runtime::task<void> fetch(protocol::FetchRequest request);
  runtime::task<void> interrupt_delayed_fetch();
  runtime::task<void> wait_for_work(int64_t timeout_ms);
  [[nodiscard]] size_t sum_over_shards(size_t FetchExchange::* count) const;
  [[nodiscard]] bool is_exchange_requested() const;
  [[nodiscard]] bool has_backlog() const;
  runtime::task<void> connect();
  [[nodiscard]] bool awaits_response() const;
  void expect_response();
  void disconnect(const client::Error& error);
  [[nodiscard]] protocol::FetchRequest next_request() const;
  void dispatch_response(const protocol::FetchResponse& response);
  [[nodiscard]] runtime::task<std::optional<Offset>> list_offset(protocol::ListOffsetsRequest request);

  ReplicaShard& shard_;
  std::unique_ptr<FetchEndpoint> endpoint_;
  std::map<int, ShardEntry> shard_entries_;  // keyed by shard index
  std::shared_ptr<client::BrokerConnection> connection_;
  std::optional<client::DecodedResponse<protocol::FetchResponse>> response_;  // kept until all shards have applied it
  std::optional<PendingResponse> pending_response_;
  client::WrongPeerDetector wrong_peer_detector_;
  int32_t session_id_ = 0;
  int32_t session_epoch_ = 0;    // for the next request; 0 means a full fetch, which starts a new session
  bool has_session_ = true;      // see FetchExchange
  int64_t paused_until_us_ = 0;  // see FetchEndpoint::on_response()
  std::string last_error_;       // empty while connected
  runtime::Signal changed_;
  bool may_interrupt_ = false;  // a fetch is in flight, and may be waiting at the leader
  runtime::Scope background_;
};

}  // namespace moldau::replicas
