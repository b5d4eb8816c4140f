// Backup: schedules the rounds while this broker is the backup coordinator, and reports the age of the backup on every
// broker. The coordinator also deletes the objects of remote segments, because only it knows which ones a restore point
// needs. Owned by TieredStorage and used on shard 0. See docs/internals/backup.md.
#pragma once

#include "base/metrics.h"
#include "protocol/backup_action.h"
#include "protocol/messages/manage_backup_request.h"
#include "protocol/messages/manage_backup_response.h"
#include "tiers/backup/point_keeper.h"
#include "tiers/housekeeper.h"

namespace moldau::tiers {

class Backup {
 public:
  Backup(Context& context, MetadataTopic& metadata, Ownership& ownership, Housekeeper& housekeeper,
         Participant& participant);

  // Runs until the node stops.
  [[nodiscard]] runtime::task<void> run();
  // Makes all calls return promptly. Call once Context::stop is requested.
  [[nodiscard]] runtime::task<void> stop();
  // Updates the health check. Call every second.
  void check_age();

  [[nodiscard]] runtime::task<protocol::ManageBackupResponse> serve(protocol::ManageBackupRequest request);
  // Asks the coordinator for a point, and logs a warning unless a complete one is made within some seconds.
  [[nodiscard]] runtime::task<void> make_final_point();
  [[nodiscard]] bool is_on() const { return context_.config.backup_interval_ms > 0 && !context_.config.is_read_only; }
  [[nodiscard]] bool is_last_broker() const;
  // Has no sample if the backup is off.
  [[nodiscard]] MetricFamily age_metric() const;

 private:
  // What the requests that wait for the next round ask of it.
  struct Demand {
    int64_t ticket = 0;  // of the last of them
    bool needs_audit = false;
    bool is_purge = false;
  };

  [[nodiscard]] int32_t coordinator_id() const;
  [[nodiscard]] bool may_coordinate() const;
  [[nodiscard]] int64_t age_ms() const;
  [[nodiscard]] int64_t max_age_ms() const;
  [[nodiscard]] int64_t next_round_us();
  runtime::task<void> run_rounds(Demand demand);
  // Repeats make_point() while that reduces the sleeping partitions that are left over.
  runtime::task<log_result<>> catch_up(bool needs_audit, bool is_purge);
  runtime::task<log_result<>> make_point(bool needs_audit, bool is_purge);
  runtime::task<log_result<>> finish_point(PointName name, RoundOutput round, bool is_purge);
  void report_divergence(const RoundOutput& round);
  runtime::task<log_result<>> remove_segments(bool is_purge);
  [[nodiscard]] protocol::ManageBackupResponse describe() const;

  Context& context_;
  MetadataTopic& metadata_;
  Housekeeper& housekeeper_;
  Participant& participant_;
  replicas::PeerConnections peers_;
  replicas::PeerConnections final_peers_;  // with a timeout that does not hold up a shutdown
  PointKeeper keeper_;
  int64_t known_point_ms_ = -1;  // the newest complete point, as of check_age()
  int64_t known_since_us_ = 0;

  std::optional<int64_t> last_round_us_;  // when it began; null if there was none since this broker took over
  int setbacks_ = 0;                      // consecutive rounds without a complete point
  size_t deferred_count_ = 0;             // of the last round
  std::string last_error_;
  std::pair<size_t, size_t> topic_counts_;  // topics and partitions
  int64_t topics_changed_us_ = 0;

  std::optional<Demand> demand_;
  int64_t first_ticket_ = 0;  // random, so that the tickets of another coordinator do not count
  int64_t last_ticket_ = 0;
  int64_t served_ticket_ = 0;
  runtime::Signal changed_;
};

}  // namespace moldau::tiers
