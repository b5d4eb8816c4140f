#include "coordinators/remote_verifier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"

namespace moldau::coordinators {

using protocol::AddPartitionsToTxnRequest;
using protocol::AddPartitionsToTxnResponse;
using protocol::ErrorCode;
using runtime::task;

static constexpr int16_t first_inter_broker_version = 4;  // earlier versions are for clients (KIP-890)

namespace {

// Adds a verification to the request. Returns false if the verification must wait for the next request, because each
// transactional id may appear only once per request, with one producer id and epoch.
bool try_add_to_request(AddPartitionsToTxnRequest& request, const TransactionPartition& txn_partition) {
  const bool verify_only = txn_partition.client_support != TransactionSupport::implicit_add_partition;
  auto transaction = std::ranges::find(request.transactions, txn_partition.transactional_id,
                                       &AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction::transactional_id);
  if (transaction == request.transactions.end()) {
    transaction = request.transactions.emplace(transaction);
    transaction->transactional_id = txn_partition.transactional_id;
    transaction->producer_id = txn_partition.producer_id.value();
    transaction->producer_epoch = txn_partition.producer_epoch.value();
    transaction->verify_only = verify_only;
  } else if (transaction->producer_id != txn_partition.producer_id.value() ||
             transaction->producer_epoch != txn_partition.producer_epoch.value() ||
             transaction->verify_only != verify_only) {
    return false;
  }
  auto topic = std::ranges::find(transaction->topics, txn_partition.topic,
                                 &AddPartitionsToTxnRequest::AddPartitionsToTxnTopic::name);
  if (topic == transaction->topics.end()) {
    topic = transaction->topics.emplace(topic);
    topic->name = txn_partition.topic;
  }
  if (std::ranges::find(topic->partitions, txn_partition.partition) == topic->partitions.end())
    topic->partitions.push_back(txn_partition.partition);
  return true;
}

ErrorCode error_of(const AddPartitionsToTxnResponse& response, const TransactionPartition& txn_partition) {
  // CLUSTER_AUTHORIZATION_FAILED concerns this broker's permissions, so it must not be passed on to the client.
  if (response.error_code == ErrorCode::cluster_authorization_failed) return ErrorCode::invalid_txn_state;
  if (response.error_code != ErrorCode::none) return response.error_code;
  for (const auto& transaction : response.results_by_transaction) {
    if (transaction.transactional_id != txn_partition.transactional_id) continue;
    for (const auto& topic : transaction.topic_results) {
      if (topic.name != txn_partition.topic) continue;
      for (const auto& partition : topic.results_by_partition)
        if (partition.partition_index == txn_partition.partition) return partition.partition_error_code;
    }
  }
  return ErrorCode::network_exception;
}

}  // namespace

// One shard's verification queue for one broker.
class RemoteVerifier::Queue {
 public:
  Queue(replicas::PeerConnections& peers, int32_t broker) : peers_(peers), broker_(broker) {}

  [[nodiscard]] task<ErrorCode> verify(TransactionPartition txn_partition) {
    Verification verification;
    verification.txn_partition = std::move(txn_partition);
    pending_.push_back(&verification);
    if (!is_sending_) background_.spawn(send_all());
    while (!verification.error) co_await verification.completed.wait();
    co_return error_for_client(*verification.error, verification.txn_partition.client_support);
  }
  [[nodiscard]] task<void> stop() { return background_.stop(); }

 private:
  struct Verification {
    TransactionPartition txn_partition;
    std::optional<ErrorCode> error;
    runtime::Signal completed;
  };
  using Verifications = std::vector<Verification*>;
  using Response = client::DecodedResponse<AddPartitionsToTxnResponse>;

  task<void> send_all();
  task<client::client_result<Response>> send_request(AddPartitionsToTxnRequest request);
  void update_reachability(const client::client_result<Response>& response);

  replicas::PeerConnections& peers_;
  const int32_t broker_;
  Verifications pending_;
  bool is_sending_ = false;
  bool is_reachable_ = true;
  runtime::Scope background_;
};

task<void> RemoteVerifier::Queue::send_all() {
  is_sending_ = true;
  while (!pending_.empty()) {
    co_await runtime::yield();  // let the other partitions of the same Produce request join this batch
    AddPartitionsToTxnRequest request;
    Verifications in_flight, deferred;
    for (Verification* verification : std::exchange(pending_, {}))
      (try_add_to_request(request, verification->txn_partition) ? in_flight : deferred).push_back(verification);
    const auto response = co_await send_request(std::move(request));
    update_reachability(response);
    for (Verification* verification : in_flight) {
      if (response)
        verification->error = error_of(response->message, verification->txn_partition);
      else  // skip verification if the coordinator does not support it
        verification->error =
            response.error().kind == client::Error::Kind::unsupported ? ErrorCode::none : ErrorCode::network_exception;
      peers_.record_result(broker_, *verification->error);
      verification->completed.notify_all();
    }
    pending_.insert(pending_.begin(), deferred.begin(), deferred.end());
  }
  is_sending_ = false;
}

task<client::client_result<RemoteVerifier::Queue::Response>> RemoteVerifier::Queue::send_request(
    AddPartitionsToTxnRequest request) {
  const auto connection = co_await peers_.connect(broker_);
  if (!connection)
    co_return fail(client::Error{.kind = client::Error::Kind::cannot_connect, .message = connection.error()});
  client::AnyRequest any(std::move(request));
  any.versions.min = first_inter_broker_version;
  co_return co_await (*connection)->call<AddPartitionsToTxnResponse>(std::move(any));
}

void RemoteVerifier::Queue::update_reachability(const client::client_result<Response>& response) {
  if (peers_.is_stopped() || response.has_value() == is_reachable_) return;
  is_reachable_ = response.has_value();
  if (is_reachable_)
    log_info("the transaction coordinator on broker {} is reachable again", broker_);
  else
    log_warning("cannot verify transactions: {}", response.error().message);
}

RemoteVerifier::RemoteVerifier(replicas::Peers peers, CoordinatorLocator locate_coordinator)
    : locate_coordinator_(std::move(locate_coordinator)),
      queues_(peers.environment.shards(), [](const runtime::Shard&) { return std::make_unique<Queues>(); }),
      peers_(std::move(peers)) {}

RemoteVerifier::~RemoteVerifier() = default;

task<ErrorCode> RemoteVerifier::verify(TransactionPartition txn_partition) {
  const std::optional<int32_t> broker = locate_coordinator_(txn_partition.transactional_id);
  if (!broker) return runtime::ready(ErrorCode::coordinator_not_available);
  if (peers_.is_stopped()) return runtime::ready(ErrorCode::network_exception);
  std::unique_ptr<Queue>& queue = queues_.of(runtime::Shard::current())[*broker];
  if (!queue) queue = std::make_unique<Queue>(peers_, *broker);
  return queue->verify(std::move(txn_partition));
}

task<void> RemoteVerifier::stop() {
  co_await peers_.stop();
  co_await queues_.on_all([](Queues& queues) -> task<void> {
    for (const auto& [broker, queue] : queues) co_await queue->stop();
  });
}

}  // namespace moldau::coordinators
