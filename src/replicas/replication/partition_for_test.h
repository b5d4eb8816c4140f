// Test support: a seeded model of one partition on a few brokers, driven by the real state machines. Messages are
// delayed, dropped, duplicated and reordered; brokers shut down, crash and are isolated; and leaders change. No
// committed record may be lost, and all logs must converge once the faults stop.
#pragma once

#include <fmt/format.h>

#include <deque>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "replicas/replication/controller_for_test.h"
#include "replicas/replication/replica_log_for_test.h"

namespace moldau::replication {

// A broker and its disk, with a possibly stale version of the controller's metadata.
struct Broker : Brokers {
  [[nodiscard]] std::optional<BrokerRegistration> find(int32_t broker) const override {
    return metadata.brokers[static_cast<size_t>(broker)];
  }

  int32_t id = 0;
  ReplicaLog log;

  bool is_isolated = false;
  bool is_running = false;
  int64_t epoch = -1;
  size_t registration_version = 0;  // the metadata version that contains this broker's registration
  size_t applied_version = 0;
  Metadata metadata;
  LeaderEpoch leader_epoch = no_leader_epoch;
  std::optional<LeaderReplica> leader_state;
  std::optional<FollowerReplica> follower_state;
  uint64_t fetch_id = 0;  // ID of the in-flight fetch; 0 if none
  int64_t fetch_after_ms = 0;
  bool is_awaiting_metadata = false;
  uint64_t proposal_id = 0;  // ID of the in-flight proposal; 0 if none
  IsrProposal pending_proposal;
};

struct FetchRequest {
  uint64_t id = 0;
  int32_t from = 0;
  int32_t to = 0;
  int64_t broker_epoch = 0;
  FetchPosition position;
};
struct FetchResponse {
  uint64_t id = 0;
  int32_t to = 0;
  FetchResult data;
  std::vector<Record> records;
};
struct IsrRequest {
  uint64_t id = 0;
  int32_t from = 0;
  int64_t broker_epoch = 0;
  IsrProposal proposal;
};
struct IsrResponse {
  uint64_t id = 0;
  int32_t to = 0;
  protocol::ErrorCode error = protocol::ErrorCode::none;
  size_t version = 0;  // the metadata version that the response describes
};

// Event counts across all seeds.
struct Coverage {
  int64_t committed = 0;
  int64_t truncations = 0;
  int64_t full_truncations = 0;
  int64_t leader_changes = 0;
  int64_t isr_changes = 0;
};

class PartitionForTest {
 public:
  PartitionForTest(uint64_t seed, Coverage& coverage, bool is_tracing);

  // Returns the first failure, or an empty string.
  std::string run();
  [[nodiscard]] const std::string& trace() const { return trace_; }

 private:
  int pick(int bound) { return static_cast<int>(random_() % static_cast<uint64_t>(bound)); }
  Broker& random_broker() { return brokers_[static_cast<size_t>(pick(static_cast<int>(brokers_.size())))]; }
  Broker& broker(int32_t id) { return brokers_[static_cast<size_t>(id)]; }
  template <class Message>
  std::optional<Message> take_random(std::vector<Message>& messages) {
    if (messages.empty()) return std::nullopt;
    std::swap(messages[static_cast<size_t>(pick(static_cast<int>(messages.size())))], messages.back());
    Message message = std::move(messages.back());
    messages.pop_back();
    return message;
  }
  template <class Message>
  void deliver_random(std::vector<Message>& messages) {
    if (const auto message = take_random(messages)) receive(*message);
  }
  template <class... Arguments>
  void log_event(fmt::format_string<Arguments...> text, Arguments&&... arguments) {
    if (!is_tracing_) return;
    trace_ += fmt::format("{:5} ", now_ms_);
    trace_ += fmt::format(text, std::forward<Arguments>(arguments)...) + "\n";
  }
  void check(bool condition, const char* message, const Broker& broker, Offset offset);

  void step();
  void inject_fault(Broker& broker);

  // --- broker lifecycle ---
  void start(Broker& broker);
  // Stops the broker. A crash also loses unflushed records. If replicas do not flush before acknowledging, the model
  // drops records only while another replica is electable, because replication is then the only protection for
  // committed records.
  void stop(Broker& broker, bool is_crash);
  void heartbeat(Broker& broker);
  void apply_metadata(Broker& broker, bool catch_up);
  PartitionState partition_state(const Metadata& metadata);

  // --- leader log ---
  void become_leader(Broker& broker);
  void produce(Broker& broker);
  void flush(Broker& broker);
  void delete_records(Broker& broker);
  // Advances the high watermark and proposes an ISR change, as a leader does after every event.
  void advance_leader_state(Broker& broker);
  void commit(Broker& broker, Offset to);
  void check_committed(const Broker& broker, Offset offset);
  // Checks that every electable broker has all committed records.
  void check_electable_replicas(Offset from);
  static size_t index_of(Offset offset) { return static_cast<size_t>(offset.value()); }
  [[nodiscard]] Offset committed_end() const { return Offset(static_cast<int64_t>(committed_.size())); }

  // --- AlterPartition ---
  void handle_proposal();
  void receive(const IsrResponse& response);
  void end_proposal(Broker& broker, protocol::ErrorCode error, const Metadata& state);

  // --- fetching ---
  void send_fetch(Broker& broker);
  void receive(const FetchRequest& request);
  // Handles a fetch the way a Kafka partition leader does.
  protocol::ErrorCode read(Broker& leader, const FetchRequest& request, FetchResponse& response);
  void receive(const FetchResponse& response);
  void apply_step(Broker& broker, const Step& step, const std::vector<Record>& records);
  void apply_step(Broker& broker, const Append& step, const std::vector<Record>& records);
  void list_leader_offsets(Broker& broker);

  // --- timeouts and convergence ---
  //
  // Times out the broker's requests. The controller may still receive the proposal later.
  void time_out_requests(Broker& broker);
  // Heals all faults and runs until the replicas converge.
  void converge();
  bool has_converged();

  std::mt19937_64 random_;
  bool is_tracing_;
  Coverage& coverage_;
  std::vector<Broker> brokers_;
  int32_t min_insync_replicas_;
  bool is_durable_;  // every replica flushes before acknowledging a record
  int64_t max_lag_ms_;
  int fault_interval_;
  ControllerForTest controller_;
  int64_t now_ms_ = 1000;

  std::vector<FetchRequest> fetch_requests_;
  std::vector<FetchResponse> fetch_responses_;
  std::deque<IsrRequest> isr_requests_;  // delivered to the controller in order
  std::vector<IsrResponse> isr_responses_;
  std::vector<int32_t> replicas_;
  uint64_t last_id_ = 0;
  int32_t last_value_ = 0;

  std::vector<Record> committed_;   // records below any leader's high watermark, indexed by offset
  Offset max_log_start_offset_{0};  // the highest log start offset set by any leader
  std::string failure_;
  std::string trace_;
};

}  // namespace moldau::replication
