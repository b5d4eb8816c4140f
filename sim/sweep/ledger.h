// Ledger: uses a cluster as applications do, remembers all that was acknowledged, and checks the cluster against that.
//
// It repeats each request until it succeeds, so no outcome stays unknown. An error is allowed for a while; wrong data
// throws BrokenPromise at once. Each topic has one partition. Called from outside all shards.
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

  // `installation` becomes part of each value.
  Ledger(ThreeNodes& nodes, BlockingClient& client, std::string installation)
      : nodes_(nodes), client_(client), installation_(std::move(installation)) {}

  // --- ledger_writes.cc ---

  // Creates the three topics, the producers and the share group.
  void open();
  void create_topic(const std::string& name, int16_t replicas, Configs configs = {});
  // Writes to each topic, commits and aborts a transaction, commits an offset, and accepts the new records.
  void write_round();
  // A batch of a producer that writes nothing else.
  void write_once();
  void leave_transaction_open();
  // If there is one.
  void abort_open_transaction();
  // Of the plain topic.
  void delete_records_before(int64_t offset);
  // Sends the last batch of each idempotent producer again.
  void repeat_batches();
  // Fetches and accepts whatever the share group has not accepted yet.
  void work_off();

  // --- ledger_checks.cc ---

  // Reads each topic from its leader once, as far as that goes without an error.
  void glance();
  // Checks topics, the group's offset, and lookups of offsets at the leaders.
  void check_leaders();
  // Reads everything from each replica, unless its node stays out, and compares their batches and metadata.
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
    std::map<int64_t, Record> records;  // those that a reader of committed data may see, by offset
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
    std::map<std::string, int32_t> sequences;  // the next ones, by topic
    std::map<std::string, Batch> last_batches;
  };
  using Batches = std::map<int64_t, Bytes>;  // by base offset

  void init(Producer& producer);
  [[nodiscard]] Record new_record(std::string key);
  [[nodiscard]] int64_t send(const Producer& producer, const Batch& batch);
  void write(Producer& producer, const std::string& topic, const std::vector<Record>& records, bool is_visible = true);
  void end_transaction(bool commits);
  [[nodiscard]] std::string fetch_and_accept();

  // These return what is in the way, or nothing.
  [[nodiscard]] std::string read(int broker, const std::string& topic, int64_t from, Batches& batches);
  [[nodiscard]] std::string look_up(const std::string& topic, int64_t timestamp_ms, int64_t least, int64_t most);
  [[nodiscard]] std::string compare_replicas(const std::string& topic);
  [[nodiscard]] std::string compare_metadata() const;
  [[nodiscard]] bool is_replaced(const std::string& topic, int64_t offset) const;

  ThreeNodes& nodes_;
  BlockingClient& client_;
  const std::string installation_;
  std::map<std::string, Log> logs_;
  std::map<std::string, Uuid> topic_ids_;
  Producer steady_;
  Producer quiet_;
  Producer transactional_{.transactional_id = "writer"};
  bool is_transaction_open_ = false;
  int rounds_ = 0;
  int64_t values_ = 0;
  int64_t committed_offset_ = -1;
  int64_t delivered_until_ = 0;  // to the share group
  int64_t accepted_until_ = 0;
  int64_t share_members_ = 0;
};

// The text of an error code or of a failed call; empty if all went well.
[[nodiscard]] inline std::string problem_of(protocol::ErrorCode code) {
  return code == protocol::ErrorCode::none ? "" : std::string(protocol::error_name(code));
}
template <class T>
[[nodiscard]] std::string problem_of(const client::client_result<T>& result) {
  return result ? "" : result.error().message;
}

}  // namespace moldau::sim
