// Observer: the fetch state machine of a node that replicates the metadata log from the quorum leader (KIP-595,
// KIP-630, KIP-853). Used by observers and follower voters. Performs no I/O.
//
// The caller sends the request built by make_fetch_request() or make_fetch_snapshot_request() to server(), passes in
// the response, and performs the returned step. An observer discovers the leader from responses alone. If a server does
// not respond, the observer tries the bootstrap servers round-robin. Single-threaded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "protocol/error_code.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/fetch_snapshot_request.h"
#include "protocol/messages/fetch_snapshot_response.h"
#include "quorum/raft/snapshot_file.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

// A controller's ID and address.
struct Server {
  int32_t id = -1;  // -1 for a bootstrap server with an unknown ID
  std::string host;
  uint16_t port = 0;
  friend bool operator==(const Server&, const Server&) = default;
};

// Returns `servers` plus any voters not already listed, excluding `self`.
[[nodiscard]] std::vector<Server> with_voters(std::vector<Server> servers, const std::vector<Voter>& voters,
                                              int32_t self, std::string_view listener_name);

struct ObserverOptions {
  int32_t node_id = -1;
  Uuid directory_id;
  std::optional<std::string> cluster_id;
  std::vector<Server> bootstrap_servers;  // never empty; IDs are set if taken from controller.quorum.voters
  int32_t max_wait_ms = 500;              // how long a fetch waits for new records
};

// The end of the observer's own log.
struct LogEnd {
  Offset offset{0};
  LeaderEpoch epoch{0};       // the epoch of the last record
  Offset high_watermark{-1};  // -1 if not yet known
};

class Observer {
 public:
  // Append the records, if any. All records below `high_watermark` are committed; the value is -1 if the leader does
  // not know its high watermark yet.
  struct Append {
    ByteView records;
    LeaderEpoch leader_epoch;
    Offset high_watermark;
  };
  // Truncate: the log diverges from the leader's after the end of this epoch.
  struct Truncate {
    LeaderEpoch epoch;
    Offset end_offset;
  };
  // Download this snapshot, because the leader no longer has the requested records.
  struct Download {
    SnapshotId id;
  };
  // Retry, possibly with another server. `is_immediate` skips the backoff, as when the response identified the leader.
  struct Retry {
    bool is_immediate = false;
    std::string reason;
  };
  // The servers belong to another cluster.
  struct WrongCluster {};
  using Step = std::variant<Append, Truncate, Download, Retry, WrongCluster>;

  // `epoch` is the highest epoch that this node has seen.
  Observer(ObserverOptions options, LeaderEpoch epoch);

  // Where to send the next request: the leader, or else the next bootstrap server.
  [[nodiscard]] const Server& server() const {
    return leader_ ? *leader_ : options_.bootstrap_servers[next_bootstrap_];
  }
  // Null while the leader is unknown.
  [[nodiscard]] const std::optional<Server>& leader() const { return leader_; }
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }
  // Reports an epoch, and optionally its leader, that this node learned outside of fetching.
  void observe_epoch(LeaderEpoch epoch, const std::optional<Server>& leader = {});
  // Replaces the bootstrap servers; `servers` must not be empty.
  void set_bootstrap_servers(std::vector<Server> servers);

  [[nodiscard]] protocol::FetchRequest make_fetch_request(const LogEnd& log) const;
  // Returns the next step. The records in an Append step are views into `response`, which must outlive them.
  [[nodiscard]] Step on_fetch_response(const protocol::FetchResponse& response);

  // Snapshots are downloaded in chunks; `position` is the number of bytes received so far.
  [[nodiscard]] protocol::FetchSnapshotRequest make_fetch_snapshot_request(SnapshotId id, int64_t position) const;
  struct Chunk {
    ByteView bytes;
    int64_t size_bytes = 0;  // total snapshot size
  };
  // On Retry, the caller must abandon the download and resume sending Fetch requests.
  [[nodiscard]] std::variant<Chunk, Retry> on_snapshot_response(const protocol::FetchSnapshotResponse& response,
                                                                SnapshotId id, int64_t position);

  // Call when a request fails or times out.
  void on_request_failed();

 private:
  struct ReportedLeader {
    int32_t id = -1;
    int32_t epoch = -1;
    std::optional<Server> endpoint;
  };
  // Returns null if the response is a success from the current leader.
  [[nodiscard]] std::optional<Retry> update_leader(const ReportedLeader& reported, protocol::ErrorCode error);
  [[nodiscard]] std::optional<Server> bootstrap_server(int32_t id) const;

  ObserverOptions options_;
  LeaderEpoch epoch_;
  std::optional<Server> leader_;
  size_t next_bootstrap_ = 0;
};

}  // namespace moldau::raft
