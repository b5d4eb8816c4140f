// Ledger: uses a cluster as applications do, keeps a model of everything that was acknowledged, and checks the cluster
// against that model.
//
// Each request is retried until it succeeds, so no outcome stays unknown. Transient errors are allowed; wrong data
// throws InvariantViolation immediately. Each topic has one partition. Must be called from the simulator's driver code,
// not from a shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "sweep/blocking_client.h"
#include "sweep/three_nodes.h"

namespace moldau::sim {

inline constexpr const char* plain_topic = "plain";  // also read by the group and the share group
inline constexpr const char* transactional_topic = "transactional";
inline constexpr const char* compacted_topic = "compacted";
inline constexpr const char* group_name = "readers";
inline constexpr const char* share_group_name = "workers";

class Ledger {
 public:
  using Configs = std::vector<std::pair<std::string, std::string>>;

  // `cluster_name` becomes part of each record value.
  Ledger(ThreeNodes& nodes, BlockingClient& client, std::string cluster_name)
      : nodes_(nodes), client_(client), cluster_name_(std::move(cluster_name)) {}

  // --- ledger_writes.cc ---

  // Creates the three topics, the producers and the share group.
  void open();
  void create_topic(const std::string& name, int16_t replicas, Configs configs = {});
  // Writes to each topic, commits and aborts a transaction, commits an offset, and accepts the new records.
  void write_round();
  // Writes one batch from a producer that writes nothing else.
  void write_from_idle_producer();
  void leave_transaction_open();
  // Does nothing if no transaction is open.
  void abort_open_transaction();
  // Sends DeleteRecords for `plain_topic`.
  void delete_records_before(int64_t offset);
  // Resends the last batch of each idempotent producer.
  void resend_last_batches();
  // Fetches and accepts whatever the share group has not accepted yet.
  void drain_share_group();

  // --- ledger_checks.cc ---

  // Reads each topic from its leader once, stopping at the first error.
  void spot_check();
  // Reads from many offsets of the tiered topics, and looks up their timestamps, once each. Returns the last error, or
  // an empty string if there was none.
  [[nodiscard]] std::string probe_tiered_topics();
  // Checks the records, the group's committed offset, and ListOffsets results on the leaders.
  void check_leaders();
  // Reads every replica in full, except on a node that is out of service, and compares batches and metadata.
  void check_replicas();

 private:
  struct Record {
    std::string key;
    std::optional<std::string> value;
    int64_t timestamp_ms = 0;
  };
  struct Log {
    int64_t start_offset = 0;
    int64_t end_offset = 0;
    std::map<int64_t, Record> records;  // records visible with read_committed, by offset
  };
  struct Batch {
    std::string topic;
    Bytes bytes;
    int64_t base_offset = -1;
  };
  struct Producer {
    std::optional<std::string> transactional_id;
    int64_t id = -1;
    int16_t epoch = -1;
    std::map<std::string, int32_t> sequences;  // next sequence, by topic
    std::map<std::string, Batch> last_batches;
  };
  using Batches = std::map<int64_t, Bytes>;  // by base offset

  void init(Producer& producer);
  [[nodiscard]] Record new_record(std::string key);
  [[nodiscard]] int64_t send(const Producer& producer, const Batch& batch);
  void write(Producer& producer, const std::string& topic, const std::vector<Record>& records, bool is_visible = true);
  void end_transaction(bool is_commit);
  [[nodiscard]] std::string fetch_and_accept();

  // These return an error message, or an empty string on success.
  [[nodiscard]] std::string read(int broker, const std::string& topic, int64_t from, Batches& batches);
  [[nodiscard]] std::string look_up(const std::string& topic, int64_t timestamp_ms, int64_t min_offset,
                                    int64_t max_offset);
  [[nodiscard]] std::string look_up_record(const std::string& topic, int64_t offset);
  [[nodiscard]] std::string compare_replicas(const std::string& topic);
  [[nodiscard]] std::string compare_metadata() const;
  [[nodiscard]] bool is_superseded(const std::string& topic, int64_t offset) const;

  ThreeNodes& nodes_;
  BlockingClient& client_;
  const std::string cluster_name_;
  std::map<std::string, Log> logs_;
  std::map<std::string, Uuid> topic_ids_;
  Producer active_producer_;
  Producer idle_producer_;
  Producer transactional_producer_{.transactional_id = "writer"};
  bool is_transaction_open_ = false;
  int rounds_ = 0;
  int64_t value_count_ = 0;
  int64_t committed_offset_ = -1;
  int64_t delivered_end_offset_ = 0;  // end offset of the records delivered to the share group
  int64_t accepted_end_offset_ = 0;
  int64_t share_members_ = 0;
};

// The message for an error code or a failed call; empty on success.
[[nodiscard]] inline std::string error_message_of(protocol::ErrorCode code) {
  return code == protocol::ErrorCode::none ? "" : std::string(protocol::error_name(code));
}
template <class T>
[[nodiscard]] std::string error_message_of(const client::client_result<T>& result) {
  return result ? "" : result.error().message;
}

}  // namespace moldau::sim
